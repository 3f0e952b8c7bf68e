using OvirtSpm.Node.Offline;

namespace OvirtSpm.Storage.Block.Offline;

/// <summary>Adopts an oVirt domain: adds the <c>spm</c> volume and the ovirt-spm tags in one commit, under the SPM lease.</summary>
/// <remarks>
/// The volume's contents are written first, to a free extent. A crash leaves the domain unadopted or fully adopted. oVirt can use it
/// in both states, and the command can be repeated.
/// </remarks>
static class OfflineAdoption
{
    const string What = "cannot adopt the domain";
    const long ZeroStep = 32 << 20;

    /// <exception cref="Refusal">The domain is in use, or cannot be adopted in its current state.</exception>
    public static async Task<PoolDomain> RunAsync(ILun lun, OfflinePorts ports, AdoptionOptions options, CancellationToken stop)
    {
        var domain = await StorageDomain.OpenAnyAsync(lun);
        if (domain is PoolDomain already)
        {
            return already;
        }
        await AdoptionPlan.CreateAsync(domain, options); // validate before acquiring a host id
        var tenure = await OvirtDomainLease.TakeAsync(new LunLeases(domain), ports, options, What, stop);
        try
        {
            return await AsSpmAsync(lun, ports, options, tenure.Fence);
        }
        finally
        {
            await tenure.LeaveAsync();
        }
    }

    /// <summary>The caller must hold the SPM lease.</summary>
    internal static async Task<PoolDomain> AsSpmAsync(ILun lun, OfflinePorts ports, AdoptionOptions options, PoolFence fence)
    {
        // Reread the metadata: an extent that was free before the lease was acquired may have been allocated since.
        var domain = await StorageDomain.OpenAnyAsync(lun);
        if (domain is PoolDomain already)
        {
            return already;
        }
        var plan = await AdoptionPlan.CreateAsync(domain, options);
        var opened = await lun.OpenStoreAsync(ports.WallClock, Environment.MachineName);
        if (opened is not OpenOutcome.Opened { Store: var store } || store.Current.Version != domain.Group.Version)
        {
            throw Refusal.Conflict(
                $"{lun.Path}: {What}: the metadata was changed without the SPM lease. Find out what is writing it, then try again.");
        }
        using var entry = fence.Enter();
        await (plan.Move?.CopyAsync(domain, fence) ?? FillAsync(lun, plan, ports.Choice, fence));
        var outcome = await store.TakeOverAsync(fence, journal: found => ValueTask.FromResult(new TakeOverBasis(
            Journal: null,
            Objection: found.Version == domain.Group.Version ? null : "the metadata was changed without the SPM lease",
            Reapply: draft => plan.Move is { } move ? move.Apply(draft) : Add(draft, plan, ports))));
        return outcome switch
        {
            TakeOverOutcome.TakenOver when plan.Move is not null => await AsSpmAsync(lun, ports, options, fence),
            TakeOverOutcome.TakenOver => await PoolDomain.OpenAsync(lun),
            TakeOverOutcome.Unknown unknown => throw Refusal.Unknown(
                $"{lun.Path}: it is not known whether the domain was adopted: {unknown.Reason}. Check with 'spm domain info'; "
                    + "it is safe to try again."),
            TakeOverOutcome.NotIssued not => throw Refusal.Conflict($"{lun.Path}: {What}: {not.Reason}."),
            _ => throw Refusal.Conflict($"{lun.Path}: {What}: {outcome}."),
        };
    }

    /// <summary>Initializes the volume's extent before the commit, so that the volume never exists without valid contents.</summary>
    static async Task FillAsync(ILun lun, AdoptionPlan plan, IChoice choice, PoolFence fence)
    {
        for (var done = 0L; done < SpmLayout.VolumeBytes; done += ZeroStep)
        {
            // R13: zero in steps, and check the fence before each.
            var at = plan.OffsetBytes + done;
            if (fence.Issue(() => lun.Data.ZeroAsync(at, ZeroStep, mayPunch: false)) is not { } zeroing)
            {
                throw Refusal.Unavailable($"{lun.Path}: {What}: the lease was lost while the new volume 'spm' was being initialized. "
                    + "The domain was not changed; try again.");
            }
            await zeroing;
        }
        await lun.Data.FlushAsync();
        var spm = new FencedArea(lun.Window(plan.OffsetBytes, SpmLayout.VolumeBytes), fence);
        foreach (var write in SpmVolumeCreation.Writes(Superblock.OfAdopted(RandomIdentity.Guid(choice), plan.Domain.Uuid, lun.SectorSize)))
        {
            await spm.WriteAsync(write.OffsetBytes, write.Bytes);
        }
    }

    static string? Add(VolumeGroupDraft draft, AdoptionPlan plan, OfflinePorts ports)
    {
        var uuid = LvmUuid.FromRandomBytes(RandomIdentity.Bytes(ports.Choice, LvmUuid.Length));
        return draft.CreateLinear(SpecialVolumes.Spm.Name, uuid, 1, [], ports.WallClock.GetUtcNow(), Environment.MachineName, plan.Place) is var made and not EditOutcome.Done
            ? $"the volume 'spm' cannot be created: {made}"
            : draft.ChangeVgTags([], plan.Tags) is var tagged and not EditOutcome.Done ? $"the tags cannot be added: {tagged}"
            : null;
    }
}

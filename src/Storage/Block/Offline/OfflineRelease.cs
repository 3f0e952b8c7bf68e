using OvirtSpm.Node.Offline;
using OvirtSpm.VolumeOps.Live;

namespace OvirtSpm.Storage.Block.Offline;

/// <summary>Returns a domain to oVirt: removes the <c>spm</c> volume and the ovirt-spm tags in one commit.</summary>
/// <remarks>
/// A normal SPM term runs first, to recover whatever a former SPM left open (R6b, S4). With no open operations and no other hosts, a final
/// commit then writes a text without the epoch tag and the <c>spm_epoch</c> key. A crash leaves the domain either still adopted or fully
/// released. VDSM's later commits are thus not treated as foreign texts, and a new adoption starts from a clean state.
/// </remarks>
static class OfflineRelease
{
    const string What = "cannot release the domain";

    /// <param name="open">Opens the LUN. Each phase opens it separately, so that it acquires and releases its own locks.</param>
    /// <param name="check">Runs under the SPM lease, and refuses the release by throwing.</param>
    /// <exception cref="Refusal">The domain is in use, an operation remains open, or oVirt does not support its geometry.</exception>
    public static async Task RunAsync(Func<ILun> open, OfflinePorts ports, bool wait, Func<Task> check, CancellationToken stop)
    {
        using (var lun = open())
        {
            if (await StorageDomain.OpenAnyAsync(lun) is not PoolDomain domain)
            {
                return; // released already, or never adopted
            }
            if (domain.Tags.NotForOvirt)
            {
                throw Refusal.Conflict($"{lun.Path}: {What}: oVirt does not support domains with this sector or extent size.");
            }
            await new DomainUse(domain, ports.BootClock).RefuseWhenUsedAsync(What, wait, stop);
            await using var ended = await OfflineStoragePool.LeadAsync(lun, ports, wait, stop);
        }
        using var last = open();
        await HandBackAsync(last, ports, wait, check, stop);
    }

    static async Task HandBackAsync(ILun lun, OfflinePorts ports, bool wait, Func<Task> check, CancellationToken stop)
    {
        var domain = await PoolDomain.OpenAsync(lun);
        var use = new DomainUse(domain, ports.BootClock);
        await use.RefuseWhenUsedAsync(What, wait, stop);
        await using var spm = await OfflineSpm.JoinAsync(domain, ports, stop);
        await spm.LeadAsync(wait, async fence =>
        {
            await use.RefuseNewcomersAsync(What, spm.Membership.Identity.HostId);
            LiveMarks.RefuseAny((await LunReader.ViewAsync(domain)).Volumes, $"{lun.Path}: {What}");
            await check();
            using var entry = fence.Enter();
            return await CommitAsync(lun, domain, ports, fence);
        }, stop);
    }

    /// <summary>The caller must hold the SPM lease, and no other host may be in the domain.</summary>
    internal static async Task<Led<VolumeGroup>> CommitAsync(ILun lun, PoolDomain domain, OfflinePorts ports, PoolFence fence)
    {
        var opened = await lun.OpenStoreAsync(ports.WallClock, Environment.MachineName);
        if (opened is not OpenOutcome.Opened { Store: var store })
        {
            throw Refusal.Damaged($"{lun.Path}: {What}: {((OpenOutcome.Refused)opened).Reason}.");
        }
        var outcome = await store.TakeOverAsync(
            fence, domain.Seen.Known, ForeignTextCheck.Lost,
            found => domain.Journal.NothingOpenAsync(domain, found, fence, draft => Remove(draft, DomainGuard.SystemIdOf(domain))));
        return outcome switch
        {
            TakeOverOutcome.TakenOver taken => new Led<VolumeGroup>.Done(taken.Group),
            TakeOverOutcome.EpochNotAbove not => new Led<VolumeGroup>.EpochNotAbove(not.EpochOnDisk),
            TakeOverOutcome.Unknown unknown => throw Refusal.Unknown(
                $"{lun.Path}: it is not known whether the domain was released: {unknown.Reason}. Check with 'spm domain info'; "
                    + "it is safe to try again."),
            TakeOverOutcome.NotIssued not => throw Refusal.Conflict($"{lun.Path}: {What}: {not.Reason}."),
            _ => throw Refusal.Conflict($"{lun.Path}: {What}: {outcome}."),
        };
    }

    static string? Remove(VolumeGroupDraft draft, string guard)
    {
        if (draft.Remove(SpecialVolumes.Spm.Name) is var removed and not EditOutcome.Done)
        {
            return $"the volume 'spm' cannot be removed: {removed}";
        }
        draft.ChangeVgTags(draft.Tags.Where(tag => PoolTags.IsOurs(tag) && !PoolTags.IsEpoch(tag)), []);
        if (draft.SystemId == guard && draft.SetSystemId("") is EditOutcome.Refused refused)
        {
            return refused.Reason; // with the guard's system ID, oVirt's lvm2 would not see the domain
        }
        draft.LeaveToOthers();
        return null;
    }
}

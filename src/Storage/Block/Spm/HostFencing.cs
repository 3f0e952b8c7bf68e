using OvirtSpm.Leases.HostId;

namespace OvirtSpm.Storage.Block.Spm;

/// <summary>R38 to R40: powers a host off, and then records that its activations are void.</summary>
/// <param name="power">Null where no host can be fenced.</param>
sealed class HostFencing(SpmTerm term, Membership membership, IHostFence? power, PoolCounters counters, TimeProvider clock)
{
    readonly SemaphoreSlim turn = new(1);

    TimeSpan Now => clock.GetElapsedTime(0);

    public async Task<FenceHostReply> FenceAsync(FenceHostRequest request)
    {
        await turn.WaitAsync();
        try
        {
            await membership.RefreshRecordsAsync();
            var host = DeadHostCheck.Only(await KnownHost.FindAsync(membership, request.Host));
            var record = host.Record ?? throw Refusal.Conflict($"{host} has no host record, so its machine is unknown.");
            if (!request.Force && term.Volumes.Group.Tags.Contains(new FencedBoot(host.Id, record.BootId).Tag))
            {
                return new FenceHostReply(host.Id, host.Name, 0);
            }
            if (record.BootId == membership.Identity.BootId)
            {
                throw Refusal.Conflict($"{host} is on the SPM's own machine. Move the role first with 'spm host hand-over'.");
            }
            if (power?.Covers(record) != true)
            {
                throw Refusal.NotFound($"the SPM, '{membership.Identity.Name}', has no fence agent for {host}. Configure one on every "
                    + $"host, or power that host off yourself and run 'spm host confirm-dead {host.Name}'.");
            }
            await (request.Force ? Task.CompletedTask : RefuseUnlessSilentAsync(host, power));
            return await PowerOffAsync(host, power);
        }
        finally
        {
            turn.Release();
        }
    }

    /// <summary>R38.</summary>
    async Task RefuseUnlessSilentAsync(KnownHost host, IHostFence fence)
    {
        var keeper = membership.Keeper!;
        if (host.State is HostState.Free or HostState.Unreadable || keeper.SteadyFor <= LeaseTiming.ExpiryOf(Timeout(host))
            || Now - host.View.Since <= LeaseTiming.ExpiryOf(Timeout(host)))
        {
            throw Refusal.Conflict($"{host} is not fenced: its host id was not seen to expire while the SPM's storage was working.");
        }
        if (await fence.ProbeAsync(host.Record!) == HostSign.Answers)
        {
            throw Refusal.Conflict($"{host} is not fenced: its machine answers at {host.Record!.Url}, so its guests may be running.");
        }
        if (!await membership.IsStillAsync(host.View))
        {
            throw Refusal.Conflict($"{host} is not fenced: it has rejoined.");
        }
    }

    async Task<FenceHostReply> PowerOffAsync(KnownHost host, IHostFence fence)
    {
        // R39: read before the power goes, so every boot found here is over afterwards.
        var (record, map) = (host.Record!, await StoredActivations.ReadAsync(term.Domain, host.Id));
        var boots = map.ForeignOwners(default).Where(owner => owner.MachineId == record.MachineId).Select(owner => owner.BootId)
            .Append(record.BootId).Distinct().Select(boot => new FencedBoot(host.Id, boot).Tag).ToList();
        if (!term.Fence.MayWrite())
        {
            throw Refusal.NotLeader($"{host} is not fenced: this host is no longer the SPM. Try again.");
        }
        string? staysOff;
        try
        {
            await fence.FenceAsync(record);
            await RefuseSignsOfLifeAsync(host, fence);
            var result = await term.Worker.SubmitAsync($"fence host id {host.Id}", draft =>
                draft.ReplaceVgTags([.. FencedBoot.In(draft.Tags).Where(old => old.Host == host.Id).Select(old => old.Tag)], boots));
            // Also without the tag: the next boot then clears the host's entries itself.
            staysOff = await PowerOnAsync(record, fence);
            if (result is not PoolResult.Done)
            {
                throw PoolRefusals.Of(result, $"{host} was powered off, but its volumes were not released", term.Volumes.Group);
            }
        }
        catch (Refusal failed)
        {
            counters.Fenced(false, $"fencing {host} failed, and its volumes stay blocked: {failed.Message}");
            throw;
        }
        var reply = new FenceHostReply(host.Id, host.Name, map.Active().Count()) { Problem = staysOff };
        counters.Fenced(true, $"{host} was fenced; volumes released: {reply.Volumes}{(reply.Problem is { } why ? $". {why}" : "")}");
        await term.Domain.ReadMetadataAsync();
        return reply;
    }

    /// <returns>Why the host stays off; null if it was powered on.</returns>
    static async Task<string?> PowerOnAsync(HostRecord record, IHostFence fence)
    {
        try
        {
            await fence.UnfenceAsync(record);
            return null;
        }
        catch (Refusal staysOff)
        {
            return staysOff.Message;
        }
    }

    /// <summary>R39: an agent may be set up for the wrong machine, or report what did not happen.</summary>
    async Task RefuseSignsOfLifeAsync(KnownHost host, IHostFence fence)
    {
        var keeper = membership.Keeper!;
        var before = await keeper.PeekAsync(host.Id);
        var silence = (before?.OwnerGeneration, before?.Timestamp) == (host.View.Generation, host.View.Timestamp)
            ? Now - host.View.Since : TimeSpan.Zero;
        await Pause.ForAsync(LeaseTiming.CopyShowsAfter(Timeout(host)) - silence, clock, CancellationToken.None);
        var sign = await fence.ProbeAsync(host.Record!) != HostSign.Silent ? $"its machine still answers at {host.Record!.Url}"
            : before is null || await keeper.PeekAsync(host.Id) != before ? "its host id has changed since, or cannot be read" : null;
        if (sign is not null)
        {
            throw Refusal.Conflict($"the fence agent reports that {host} is off, but {sign}. Check which machine the agent controls.");
        }
    }

    TimeSpan Timeout(KnownHost host) => new[] { host.View.IoTimeout, membership.Timing.IoTimeout }.Max();
}

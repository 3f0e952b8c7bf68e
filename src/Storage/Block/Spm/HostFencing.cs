using System.Collections.Concurrent;
using OvirtSpm.Leases.HostId;
using OvirtSpm.Storage.Block.Power;

namespace OvirtSpm.Storage.Block.Spm;

/// <summary>R38 to R40: powers a host off or has it withdraw, and then records that its activations are void.</summary>
/// <param name="power">Null where no host can be fenced.</param>
sealed class HostFencing(
    SpmTerm term, Membership membership, IHostFence? power, OffWatch? watch, HostWithdrawal? withdrawal, PoolCounters counters,
    TimeProvider clock)
{
    const string FoundOff =
        "The host was found off, and the pool does not switch such a host on. If it is suspended, boot it anew instead of resuming it";

    /// <summary>One attempt at a time on each host id. An agent that hangs delays no other host.</summary>
    readonly ConcurrentDictionary<int, SemaphoreSlim> gates = [];

    /// <summary>When the last attempt on each host id failed.</summary>
    readonly ConcurrentDictionary<int, TimeSpan> failedAt = [];

    /// <summary>The generation of each host id for which no fence level answered at the last try. Such a try is not an attempt.</summary>
    readonly ConcurrentDictionary<int, ulong> unreachable = [];

    /// <summary>The host ids on which an attempt is running. It is recorded before it can have failed.</summary>
    readonly ConcurrentDictionary<int, bool> running = [];

    TimeSpan Now => clock.GetElapsedTime(0);

    public IEnumerable<string> Warnings =>
        from tried in Failures
        where tried.Count != 1 || !running.ContainsKey(tried.Host)
        where membership.Keeper?.Hosts.Find(tried.Host) is { State: not HostState.Free } seen && seen.Generation == tried.Generation
        select $"fencing of {KnownHost.Label(tried.Host, membership.RecordOf(tried.Host, tried.Generation)?.Name)} has not succeeded"
            + $"{(tried.Count >= FenceAttempts.Limit ? ", and is not repeated automatically" : " yet")}. {Advice(tried.Host)}";

    IEnumerable<FenceAttempts> Failures => FenceAttempts.In(term.Volumes.Group.Tags)
        .Concat(unreachable.OrderBy(host => host.Key).Select(host => new FenceAttempts(host.Key, host.Value, 0)))
        .DistinctBy(tried => (tried.Host, tried.Generation));

    /// <param name="needsProof">R37: no agent is run.</param>
    public async Task<FenceHostReply> FenceAsync(FenceHostRequest request, bool needsProof = false)
    {
        var id = (await FindAsync(request.Host)).Id;
        var gate = gates.GetOrAdd(id, _ => new SemaphoreSlim(1));
        await gate.WaitAsync();
        try
        {
            // The host may have been fenced, and may have rejoined, during the wait.
            var host = await FindAsync($"{id}");
            var record = host.Record ?? throw Refusal.Conflict($"{host} has no host record, so its machine is unknown.");
            if (!request.Force && FencedBoot.Covers(term.Volumes.Group.Tags, record))
            {
                return new FenceHostReply(host.Id, host.Name, 0);
            }
            if (record.BootId == membership.Identity.BootId)
            {
                throw Refusal.Conflict($"{host} is on the SPM's own machine. Move the role first with 'spm host handover'.")
                    .Because(WithdrawReply.StorageWorks);
            }
            if (request.Withdraw is not null)
            {
                return await WithdrawAsync(host, request);
            }
            if (request.Force && watch?.IsOff(id) != true && await TryWithdrawAsync(host, request) is { } withdrawn)
            {
                return withdrawn;
            }
            if (power?.Covers(record) != true)
            {
                throw Refusal.NotFound($"the SPM, '{membership.Identity.Name}', has no fence agent for {host}. Configure one on every "
                    + $"host, or power that host off yourself and run 'spm host confirm-dead {Shell.Word(host.Name)}'.");
            }
            if (!request.Force && watch is not null && await watch.ProvenBootsAsync(id) is { } boots)
            {
                return await ReleaseProvenAsync(host, boots);
            }
            if (needsProof)
            {
                throw Refusal.Conflict($"{host} is not fenced: it is not proven to be off.");
            }
            if (!request.Force)
            {
                RefuseRepetition(host);
                if (!request.OnlyIfOff && watch is not null && await watch.FindHangAsync(id) is { Powered: { } level } hang)
                {
                    return await AttemptAsync(host, power, level.Level.Switch, hang);
                }
                // An agent is not run for a host that may be renewing its host id.
                RefuseUnlessExpired(host, isOff: true);
            }
            var found = await ReachAsync(host, power, request.Force);
            if (request.OnlyIfOff && !found.WasOff)
            {
                throw Refusal.Conflict($"{host} is not fenced: it is not off, and the request was only for a host that is.");
            }
            if (!request.Force)
            {
                // R38: the host may have returned while an agent took its time, so this check comes last.
                var sign = await RefuseIfAliveAsync(host, power, found.WasOff);
                if (sign == HostSign.Unknown && !found.WasOff)
                {
                    throw Refusal.Conflict($"{host} is not fenced: it is on, and its guests may be running. The SPM has no route to "
                        + $"{membership.Identity.Show(record.Url)}, or cannot resolve that name. Repair the network, or reset that host "
                        + $"with 'spm host fence {Shell.Word(host.Name)}'.");
                }
            }
            return await AttemptAsync(host, power, found);
        }
        finally
        {
            gate.Release();
        }
    }

    /// <summary>Withdraws the warning about a host that an operator has confirmed dead.</summary>
    public Task ClearAttemptsAsync(int host)
    {
        unreachable.TryRemove(host, out _);
        return AttemptTags(term.Volumes.Group.Tags, host) is [] ? Task.CompletedTask
            : term.Worker.SubmitAsync($"confirm host id {host} dead", draft => draft.ChangeVgTags(AttemptTags(draft.Tags, host), []));
    }

    static string Advice(int host) => "See 'spm events --kind fence-failed', and check that the agent has left no other machine off. "
        + $"Then correct the agent and run 'spm host fence {Shell.Word(host)}', or power the host off and run "
        + $"'spm host confirm-dead {Shell.Word(host)}'";

    static string[] AttemptTags(IEnumerable<string> tags, int host) =>
        [.. FenceAttempts.In(tags).Where(tried => tried.Host == host).Select(tried => tried.Tag)];

    async Task<KnownHost> FindAsync(string host)
    {
        await membership.RefreshRecordsAsync();
        return DeadHostCheck.Only(await KnownHost.FindAsync(membership, host));
    }

    int AttemptsOn(KnownHost host) => FenceAttempts.In(term.Volumes.Group.Tags)
        .FirstOrDefault(tried => (tried.Host, tried.Generation) == (host.Id, host.View.Generation)).Count;

    Task RecordAttemptsAsync(KnownHost host, int count) => term.CommitAsync(
        $"try to fence host id {host.Id}", $"{host} is not fenced",
        draft => draft.ReplaceVgTags(AttemptTags(draft.Tags, host.Id), [new FenceAttempts(host.Id, host.View.Generation, count).Tag]));

    /// <summary>R39: limits repeated attempts, because each may power-cycle the wrong machine.</summary>
    void RefuseRepetition(KnownHost host)
    {
        if (AttemptsOn(host) >= FenceAttempts.Limit)
        {
            throw Refusal.Conflict($"{host} is not fenced automatically, because fencing it has failed. {Advice(host.Id)}.");
        }
        if (failedAt.TryGetValue(host.Id, out var last) && Now - last < membership.Timing.Expiry)
        {
            throw Refusal.Conflict(
                $"{host} is not fenced: the last attempt failed less than {membership.Timing.Expiry.TotalSeconds:0} s ago.");
        }
    }

    /// <summary>R39: asks for the power state first. If no level answers, nothing is switched, and no attempt is counted.</summary>
    async Task<HostSwitch> ReachAsync(KnownHost host, IHostFence fence, bool isForced)
    {
        try
        {
            var found = await fence.ReachAsync(host.Record!, isForced || watch is null ? [] : watch.WrongLevelsOf(host.Record!));
            unreachable.TryRemove(host.Id, out _);
            return found;
        }
        catch (Refusal failed)
        {
            if (!isForced)
            {
                // The agent's error matters only once the host would have been fenced.
                await RefuseIfAliveAsync(host, fence, isOff: false);
            }
            // These tries have no limit, so only the first becomes an event.
            if (isForced || !unreachable.TryGetValue(host.Id, out var generation) || generation != host.View.Generation)
            {
                NoteFailure(host, failed.Message);
            }
            failedAt[host.Id] = Now;
            if (!isForced)
            {
                unreachable[host.Id] = host.View.Generation;
            }
            throw;
        }
    }

    /// <summary>R65: the host's own node ends its writes, so nothing is switched.</summary>
    async Task<FenceHostReply> WithdrawAsync(KnownHost host, FenceHostRequest request)
    {
        if (withdrawal is null)
        {
            throw Refusal.Unsupported($"{host} cannot be asked to withdraw without a running node.");
        }
        if (!request.Force)
        {
            await withdrawal.RefuseUnlessAloneAsync(host);
        }
        var volumes = await withdrawal.RunAsync(
            host, request.Force ? null : request.Withdraw, Timeout(host), boots => CommitAsync(host, boots));
        unreachable.TryRemove(host.Id, out _);
        counters.Fenced(true, $"{host} has lost its storage, and has withdrawn; volumes released: {volumes}");
        return new FenceHostReply(host.Id, host.Name, volumes) { Withdrawn = true };
    }

    async Task<FenceHostReply?> TryWithdrawAsync(KnownHost host, FenceHostRequest request)
    {
        try
        {
            return await WithdrawAsync(host, request);
        }
        catch (Refusal refused) when (refused.Code is RefusalCode.Conflict or RefusalCode.Unsupported)
        {
            DiagnosticLog.Node.Debug($"{refused.Message}");
            return null;
        }
    }

    void NoteFailure(KnownHost host, string why) => counters.Fenced(false, $"fencing {host} failed, and its volumes stay blocked: {why}");

    void RefuseUnlessExpired(KnownHost host, bool isOff)
    {
        // H3: the wait for the expiry spares running guests, and a host that is off has none.
        var wait = isOff ? LeaseTiming.CloneWatchTime(Timeout(host)) : LeaseTiming.ExpiryOf(Timeout(host));
        if (host.State is HostState.Free or HostState.Unreadable || !(membership.Keeper!.SteadyFor > wait && Now - host.View.Since > wait))
        {
            throw Refusal.Conflict($"{host} is not fenced: its host id was not seen to expire while the SPM's storage was working.");
        }
    }

    /// <summary>R38: fails unless the host id has expired and the host does not answer.</summary>
    async Task<HostSign> RefuseIfAliveAsync(KnownHost host, IHostFence fence, bool isOff)
    {
        RefuseUnlessExpired(host, isOff);
        var sign = await fence.ProbeAsync(host.Record!);
        if (sign == HostSign.Answers)
        {
            throw Refusal.Conflict($"{host} is not fenced: its machine answers at {membership.Identity.Show(host.Record!.Url)}, "
                + "so its guests may be running.");
        }
        if (sign is HostSign.HasLostStorage or HostSign.HasWithdrawn)
        {
            throw Refusal.Conflict($"{host} is not fenced: it has lost its storage, but it answers, so its guests may resume. "
                + $"'spm host fence {Shell.Word(host.Name)}' ends them, and releases their volumes.");
        }
        if (!await membership.IsUnchangedAsync(host.View))
        {
            throw Refusal.Conflict($"{host} is not fenced: it has rejoined.");
        }
        return sign;
    }

    /// <summary>R59: switches nothing, and counts no attempt.</summary>
    async Task<FenceHostReply> ReleaseProvenAsync(KnownHost host, IReadOnlyList<string> boots)
    {
        var volumes = (await StoredActivations.ReadAsync(term.Domain, host.Id)).Active().Count();
        await CommitAsync(host, boots);
        unreachable.TryRemove(host.Id, out _);
        counters.Fenced(true, $"{host} was fenced; volumes released: {volumes}. {FoundOff}");
        await term.Domain.ReadMetadataAsync();
        return new FenceHostReply(host.Id, host.Name, volumes) { Problem = FoundOff };
    }

    Task CommitAsync(KnownHost host, IReadOnlyList<string> boots) =>
        term.CommitAsync($"fence host id {host.Id}", $"{host} has stopped writing, but its volumes were not released", draft =>
        {
            var earlierBoots = FencedBoot.In(draft.Tags).Where(old => old.Host == host.Id).Select(old => old.Tag);
            return draft.ReplaceVgTags([.. earlierBoots, .. AttemptTags(draft.Tags, host.Id)], [.. boots]);
        });

    /// <param name="hang">R64: the evidence of a hang; null after R38's wait, or for an operator.</param>
    async Task<FenceHostReply> AttemptAsync(KnownHost host, IHostFence fence, HostSwitch found, OffProof? hang = null)
    {
        FenceHostReply reply;
        running[host.Id] = true;
        try
        {
            reply = await PowerCycleAsync(host, fence, found, hang);
        }
        catch (Refusal failed)
        {
            failedAt[host.Id] = Now;
            NoteFailure(host, failed.Message);
            throw;
        }
        finally
        {
            running.TryRemove(host.Id, out _);
        }
        string?[] told = [$"{host} was fenced; volumes released: {reply.Volumes}", reply.Problem, found.Detour];
        counters.Fenced(true, string.Join(". ", told.OfType<string>()));
        await term.Domain.ReadMetadataAsync();
        return reply;
    }

    async Task<FenceHostReply> PowerCycleAsync(KnownHost host, IHostFence fence, HostSwitch found, OffProof? hang)
    {
        // R39, H1: read the map before the power-off, so that every boot found in it has ended afterwards.
        var map = await StoredActivations.ReadAsync(term.Domain, host.Id);
        var boots = FencedBoots.TagsOf(host.Record!, map);
        // Record the attempt first, because a misconfigured agent may power off the SPM itself. The commit also confirms the term.
        await RecordAttemptsAsync(host, AttemptsOn(host) + 1);
        Refusal? failure = null;
        Task<string?> poweringOn;
        try
        {
            await found.OffAsync();
            await RefuseSignsOfLifeAsync(host, fence, hang);
            await CommitAsync(host, boots);
        }
        catch (Refusal failed)
        {
            failure = failed;
        }
        finally
        {
            // R39: an agent that failed may still have cut the power, possibly of another machine.
            poweringOn = PowerOnAsync(found);
        }
        if (failure is null && hang is not null)
        {
            // R64: the guests do not wait for the power to return.
            _ = ReportIfStillOffAsync(host, poweringOn).NoteDefects("powering a fenced host on");
            return new FenceHostReply(host.Id, host.Name, map.Active().Count());
        }
        var staysOff = await poweringOn;
        if (failure is null)
        {
            return new FenceHostReply(host.Id, host.Name, map.Active().Count()) { Problem = staysOff };
        }
        throw staysOff is null || found.WasOff ? failure
            : new Refusal(failure.Code, $"{failure.Message} Powering on failed, too: {staysOff}");
    }

    async Task ReportIfStillOffAsync(KnownHost host, Task<string?> poweringOn)
    {
        if (await poweringOn is { } why)
        {
            counters.Fenced(false, $"{host} was fenced, and is still off: {why}");
        }
    }

    /// <returns>Why the host stays off; null if it was powered on.</returns>
    static async Task<string?> PowerOnAsync(HostSwitch found)
    {
        if (found.WasOff)
        {
            // R39: agents also call a suspended machine "off", and 'on' would resume the very boot that was fenced.
            return FoundOff;
        }
        try
        {
            await found.OnAsync();
            return null;
        }
        catch (Refusal staysOff)
        {
            return staysOff.Message;
        }
    }

    /// <summary>R39: verifies the power-off, because an agent may control the wrong machine or falsely report success.</summary>
    async Task RefuseSignsOfLifeAsync(KnownHost host, IHostFence fence, OffProof? hang)
    {
        var keeper = membership.Keeper!;
        var before = await keeper.PeekAsync(host.Id);
        var settling = LastWrites.AwaitAsync(keeper, host.Id, Timeout(host), clock);
        // R64: a host that beats needs no longer silence, and the watch keeps probing it.
        if (hang is null)
        {
            var silence = (before?.OwnerGeneration, before?.Timestamp) == (host.View.Generation, host.View.Timestamp)
                ? Now - host.View.Since : TimeSpan.Zero;
            await Pause.ForAsync(LeaseTiming.CloneWatchTime(Timeout(host)) - silence, clock, CancellationToken.None);
            await settling;
        }
        var answers = await fence.ProbeAsync(host.Record!) is not (HostSign.Silent or HostSign.Unknown);
        await settling;
        string? sign = null;
        if (answers)
        {
            sign = $"its machine still answers at {membership.Identity.Show(host.Record!.Url)}";
        }
        else if (before is null || await keeper.PeekAsync(host.Id) != before)
        {
            sign = "its host id has changed since, or cannot be read";
        }
        else if (hang is not null && !await watch!.IsStillSilentAsync(host.Id, hang))
        {
            sign = "it has renewed its host id or answered meanwhile";
        }
        if (sign is not null)
        {
            await RecordAttemptsAsync(host, FenceAttempts.Limit);
            throw Refusal.Conflict($"the fence agent reports that {host} is off, but {sign}. Check which machine the agent controls.");
        }
    }

    TimeSpan Timeout(KnownHost host) => new[] { host.View.IoTimeout, membership.Timing.IoTimeout }.Max();
}

namespace OvirtSpm.Guests.Restarts;

/// <summary>A guest that is still down after a round.</summary>
/// <param name="Why">Null while it is unknown whether the guest is down at all.</param>
sealed record WaitingGuest(OpenRun Run, string? Why);

/// <summary>Carries out the decisions of one <see cref="RestartPlan"/>.</summary>
/// <param name="downFor">For how long the SPM has known that a run is down.</param>
sealed class RestartRound(RestartSite site, Func<HostStanding, IRestartTarget> nodeOf, Func<OpenRun, TimeSpan> downFor) : IDisposable
{
    const int StartsPerHost = 4;

    /// <summary>H23: the time in which a host that renews saves a stop that it has recorded locally.</summary>
    static readonly TimeSpan SaveTime = TimeSpan.FromMinutes(1);

    readonly SemaphoreSlim turns = new(StartsPerHost * Math.Max(1, site.Hosts.Count(host => host.Receives)));

    public void Dispose() => turns.Dispose();

    public async Task<List<WaitingGuest>> RunAsync()
    {
        var decisions = RestartPlan.Of(site);
        var replies = await Task.WhenAll(decisions.Select(RestartAsync));
        // H20: a target has admitted these guests. One request serves all guests that wait for the same host in the same domain.
        var fences = replies.Index().SelectMany(one => one.Item?.Holders ?? [], (one, holder) => (one.Index, Holder: holder))
            .DistinctBy(one => one.Holder).Select(one => (one.Index, Order: RestartPlan.FenceOf(site, one.Holder.Host)))
            .Where(one => one.Order is not null).Distinct().ToList();
        var fenced = await Task.WhenAll(fences.Select(one => TryTargetsAsync(decisions[one.Index], one.Order)));
        if (fenced.Any(reply => reply.Holders is []))
        {
            // A fence may have released the disks.
            var waiting = replies.Index().Where(one => one.Item is { Holders: not [] }).ToList();
            await Task.WhenAll(waiting.Select(async one => replies[one.Index] = await RestartAsync(decisions[one.Index])));
        }
        var refusals = fenced.SelectMany(reply => reply.Holders).Where(holder => holder.Why is not null).ToLookup(holder => holder.Host);
        return [.. decisions.Zip(replies, (decision, reply) => Describe(decision.Run, reply, refusals)).OfType<WaitingGuest>()];
    }

    /// <returns>Null if the guest's last host has yet to answer.</returns>
    async Task<RestartReply?> RestartAsync(RestartDecision decision)
    {
        var run = decision.Run;
        // H23: only that host knows whether the guest was stopped or saved.
        if (run.IsMarked && site.Find(run.Host) is { Presence: Presence.Renewing } last)
        {
            var answer = await AskAsync(last, run, new(run.Id, run.Host) { OnlyChecks = true });
            if (answer is { Outcome: not RestartOutcome.Declined })
            {
                return answer;
            }
            if (answer is null && downFor(run) < SaveTime)
            {
                return null;
            }
        }
        return decision.Why is { } why ? new(RestartOutcome.Waits, why) : await TryTargetsAsync(decision, fence: null);
    }

    async Task<RestartReply> TryTargetsAsync(RestartDecision decision, FenceOrder? fence)
    {
        var run = decision.Run;
        List<string> reasons = [];
        foreach (var target in decision.Targets)
        {
            // If a host starts the guest although its reply is lost, its counted attempt makes the next host wait (H25).
            var reply = await AskAsync(target, run, new(run.Id, run.Host) { Fence = fence });
            if (reply is { Outcome: not RestartOutcome.Declined })
            {
                return reply;
            }
            reasons.Add($"'{target.Name}': {reply?.Why ?? "it does not answer"}");
        }
        return new(RestartOutcome.Waits, $"no host takes it ({string.Join("; ", reasons.Take(3))})");
    }

    /// <returns>Null if the host does not answer.</returns>
    async Task<RestartReply?> AskAsync(HostStanding member, OpenRun run, RestartRequest request)
    {
        await turns.WaitAsync();
        try
        {
            return await nodeOf(member).RestartAsync($"{run.Guest}", request);
        }
        catch (Exception failed) when (Defects.IsExpected(failed))
        {
            DiagnosticLog.Tasks.Debug($"'{member.Name}' has not answered the restart of guest '{run.Name}': {failed.Message}");
            return null;
        }
        finally
        {
            turns.Release();
        }
    }

    /// <returns>Null if the guest is not down any more.</returns>
    WaitingGuest? Describe(OpenRun run, RestartReply? reply, ILookup<string, DiskHolder> refusals)
    {
        if (reply?.Outcome is RestartOutcome.Started or RestartOutcome.Needless)
        {
            return null;
        }
        if (reply?.Holders is not [var holder, ..])
        {
            return new(run, reply?.Why);
        }
        if (reply.Holders.Any(one => RestartPlan.MayRun(site, run, one.Host)) && run.Writers is null)
        {
            return null;
        }
        var held = $"'{holder.Host}' still has its disks";
        if (site.Find(holder.Host) is { IsInMaintenance: true })
        {
            return new(run, $"{held}, and is not fenced in maintenance mode. {HeldDisks.Advice(holder.Host)}");
        }
        return new(run, refusals[holder.Host].FirstOrDefault() is { } refusal ? $"{held}: {refusal.Why}" : held);
    }
}

using System.Collections.Concurrent;
using OvirtSpm.Coordination;
using OvirtSpm.Health;

namespace OvirtSpm.Guests.Restarts;

/// <summary>Carries out the decisions of one <see cref="RestartPlan"/>.</summary>
sealed class RestartRound(RestartSite site, Func<HostStanding, IRestartTarget> nodeOf)
{
    /// <summary>Each start occupies one of libvirtd's 20 workers, and the running guests need the others for their watermarks.</summary>
    const int StartsPerHost = 16;

    /// <summary>A guest that has waited for longer no longer holds up those of later orders.</summary>
    static readonly TimeSpan OrderWait = TimeSpan.FromMinutes(2);

    readonly ConcurrentDictionary<int, SemaphoreSlim> turns = [];
    readonly HashSet<Guid> admitted = [];

    /// <summary>A fence has released disks, so another survey can find the evidence for their guests.</summary>
    public bool HasFenced { get; private set; }

    /// <returns>The guests that are still not as they are wanted, each with the reason.</returns>
    public async Task<List<RestartDecision>> RunAsync()
    {
        List<(RestartDecision Decision, RestartReply? Reply)> results = [];
        WantedGuest? awaited = null;
        foreach (var sameOrder in RestartPlan.Of(site).GroupBy(decision => decision.Guest.Order))
        {
            var replies = await Task.WhenAll(sameOrder.Select(decision => StartAsync(decision, awaited)));
            results.AddRange(sameOrder.Zip(replies));
            awaited ??= results.Where(HoldsUpLaterOrders).Select(one => one.Decision.Guest).FirstOrDefault();
        }
        admitted.UnionWith(results.Where(one => one.Reply?.Outcome == RestartOutcome.Waits).Select(one => one.Decision.Guest.Guest));
        var refusals = await FenceAsync(results);
        return [.. results.Select(one => Conclude(one.Decision, one.Reply, refusals)).OfType<RestartDecision>()];
    }

    static bool HoldsUpLaterOrders((RestartDecision Decision, RestartReply? Reply) result) =>
        result.Decision.Guest.DownFor < OrderWait && (result.Decision.IsPending || result.Reply?.Outcome == RestartOutcome.Waits);

    /// <returns>Null for a guest without a target.</returns>
    async Task<RestartReply?> StartAsync(RestartDecision decision, WantedGuest? awaited)
    {
        if (decision.Targets is [])
        {
            return null;
        }
        if (awaited is not null && decision.Standing.HasEvidence)
        {
            return new(RestartOutcome.Waits, $"guest '{awaited.Name}' has a lower order, and starts first");
        }
        return await TryTargetsAsync(decision, fence: null);
    }

    /// <summary>H20: a target has admitted these guests. One request serves all that wait for the same host in one domain.</summary>
    /// <returns>The holders that were not fenced, by their names.</returns>
    async Task<ILookup<string, DiskHolder>> FenceAsync(List<(RestartDecision Decision, RestartReply? Reply)> results)
    {
        HashSet<DiskHolder> seen = [];
        HashSet<(RestartDecision Decision, FenceOrder Order)> fences = [];
        foreach (var (decision, reply) in results)
        {
            foreach (var holder in reply?.Holders ?? [])
            {
                if (seen.Add(holder) && RestartPlan.FenceOf(site, holder.Host, admitted) is { } order)
                {
                    fences.Add((decision, order));
                }
            }
        }
        var replies = await Task.WhenAll(fences.Select(one => TryTargetsAsync(one.Decision, one.Order)));
        HasFenced = replies.Any(reply => reply is { Outcome: not RestartOutcome.Declined, Holders: [] });
        return replies.SelectMany(reply => reply.Holders).Where(holder => holder.Why is not null).ToLookup(holder => holder.Host);
    }

    async Task<RestartReply> TryTargetsAsync(RestartDecision decision, FenceOrder? fence)
    {
        var guest = decision.Guest;
        var request = new RestartRequest(guest.Run, guest.Host) { Fence = fence, OnlyFindsHolders = !decision.Standing.HasEvidence };
        List<string> reasons = [];
        foreach (var target in decision.Targets)
        {
            // If a host starts the guest although its reply is lost, the next host finds that run or its attempt (H19, H25).
            var reply = await AskAsync(target, guest, request);
            if (reply is { Outcome: not (RestartOutcome.Declined or RestartOutcome.Failed) })
            {
                return reply;
            }
            reasons.Add($"'{target.Name}': {reply?.Why.TrimEnd('.') ?? "it does not answer"}");
        }
        return new(RestartOutcome.Declined, $"no host takes it ({string.Join("; ", reasons.Take(3))}). The pool keeps trying");
    }

    /// <returns>Null if the host does not answer.</returns>
    async Task<RestartReply?> AskAsync(HostStanding member, WantedGuest guest, RestartRequest request)
    {
        using var turn = await turns.GetOrAdd(member.Id, _ => new SemaphoreSlim(StartsPerHost)).EnterAsync();
        try
        {
            return await nodeOf(member).RestartAsync($"{guest.Guest}", request);
        }
        catch (Exception failed) when (Defects.IsExpected(failed))
        {
            DiagnosticLog.Tasks.Debug($"'{member.Name}' has not answered the restart of guest '{guest.Name}': {failed.Message}");
            return null;
        }
    }

    /// <returns>Null if the guest is not down any more.</returns>
    RestartDecision? Conclude(RestartDecision decision, RestartReply? reply, ILookup<string, DiskHolder> refusals)
    {
        if (reply?.Outcome is RestartOutcome.Started or RestartOutcome.Needless)
        {
            return null;
        }
        if (reply?.Holders is not [var holder, ..])
        {
            return decision with { Why = reply?.Why ?? decision.Why, StartsOn = reply?.StartsOn ?? decision.StartsOn };
        }
        var guest = decision.Guest;
        var holders = reply.Holders.Select(one => site.Find(one.Host)).OfType<HostStanding>();
        if (guest is { IsOpen: true, Writers: null } && holders.Any(host => GuestStanding.MayRun(guest, host)))
        {
            return null;
        }
        var held = $"'{holder.Host}' still has its disks";
        if (site.Find(holder.Host) is { IsInMaintenance: true, Presence: not Presence.Renewing })
        {
            return decision with { Why = $"{held}, and is not fenced in maintenance mode. {Advice.ReleaseHost(holder.Host)}" };
        }
        if (site.Find(holder.Host) is { HasLostStorage: true, IsGone: false }
            && RestartPlan.StrandedOn(site, holder.Host, admitted) is [_, ..] stranded)
        {
            var why = $"{held}, and has not withdrawn, because no host would start {Words.Named("guest", stranded)}";
            return decision with { Why = $"{why}. {Advice.RepairPaths(holder.Host)}" };
        }
        return decision with { Why = refusals[holder.Host].FirstOrDefault() is { } refusal ? $"{held}: {refusal.Why}" : held };
    }
}

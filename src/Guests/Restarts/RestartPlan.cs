using OvirtSpm.Guests.Definitions;
using OvirtSpm.Health;

namespace OvirtSpm.Guests.Restarts;

/// <summary>What happens next with a guest that is down.</summary>
/// <param name="Targets">The hosts to try, in order. Empty if the guest is not restarted now.</param>
/// <param name="Why">Why there is no target.</param>
sealed record RestartDecision(OpenRun Run, IReadOnlyList<HostStanding> Targets, string? Why = null);

/// <summary>Decides which guests are restarted, where, and which hosts may be fenced for that. It depends only on its arguments.</summary>
static class RestartPlan
{
    /// <summary>H21: the time that a host gets to boot after a power cut.</summary>
    public static readonly TimeSpan BootTime = TimeSpan.FromMinutes(10);

    /// <summary>The largest guests come first, because small ones still fit afterwards.</summary>
    public static List<RestartDecision> Of(RestartSite site)
    {
        var free = FreeMemory(site);
        var down = site.Runs.Where(run => IsDown(site, run)).OrderByDescending(run => run.MemoryBytes);
        return [.. down.ThenBy(run => run.Name, StringComparer.Ordinal).Select(run => Decide(site, run, free))];
    }

    public static bool IsDown(RestartSite site, OpenRun run)
    {
        if (run.Writers is not { } writers)
        {
            // Only the guest's host can tell, so a host that renews is asked.
            return run.IsMarked && (site.Find(run.Host)?.Presence == Presence.Renewing || !MayRun(site, run, run.Host));
        }
        if (writers.Any(writer => MayRun(site, run, writer)))
        {
            return false;
        }
        // The problem of a lost host already names the disks of its unmarked guests.
        return run.IsMarked || !writers.Contains(run.Host);
    }

    /// <summary>H20: whether a host that has a guest's disks may still be running that guest.</summary>
    public static bool MayRun(RestartSite site, OpenRun run, string holder) => site.Find(holder) switch
    {
        { Presence: Presence.Renewing } => true,
        { Presence: Presence.Silent } silent => silent.ShowsLife,
        // In a directory, the entries of a host that was powered off after its node had stopped outlast later runs.
        { Presence: Presence.Left } => holder == run.Host,
        _ => false,
    };

    /// <returns>Null if the host must not be fenced.</returns>
    public static FenceOrder? FenceOf(RestartSite site, string holder)
    {
        if (site.Find(holder) is not { Presence: Presence.Silent, ShowsLife: false } host || MayBeBooting(site, host))
        {
            return null;
        }
        // H20: a fence ends with the power on, which would surprise an operator who is repairing the host.
        if (host.IsInMaintenance)
        {
            return null;
        }
        // H22: one switch may carry both the storage and the management network.
        var members = site.Hosts.Where(one => one.Presence != Presence.Left).ToList();
        return new FenceOrder(holder, OnlyIfOff: 2 * members.Count(one => one.Presence == Presence.Silent) > members.Count);
    }

    public static Dictionary<int, long> FreeMemory(RestartSite site) =>
        site.Hosts.Where(host => host.Receives).ToDictionary(host => host.Id, host => host.Room!.FreeBytes);

    /// <summary>Says why each host that renews receives no guest.</summary>
    public static string WhyNoHost(IEnumerable<HostStanding> hosts)
    {
        var reasons = hosts.Where(host => host.Presence == Presence.Renewing)
            .GroupBy(host => host.Room?.Objection ?? "it does not answer")
            .Select(same => $"{Words.Names([.. same.Select(host => host.Name)])}: {same.Key}").ToList();
        return reasons is [] ? "no other host is running" : $"no host receives restarted guests ({string.Join("; ", reasons)})";
    }

    static bool MayBeBooting(RestartSite site, HostStanding host) =>
        host is { Presence: Presence.Silent, IsSeen: false } && site.SteadyFor < BootTime;

    static RestartDecision Decide(RestartSite site, OpenRun run, Dictionary<int, long> free)
    {
        if (WhyNotNow(site, run) is { } why)
        {
            return new(run, [], why);
        }
        var receivers = site.Hosts.Where(host => host.Receives).ToList();
        if (receivers is [])
        {
            return new(run, [], WhyNoHost(site.Hosts));
        }
        // H24: the guest has fitted on its last host. H25: a host on which a start has failed comes last.
        var targets = receivers.Where(host => host.Name == run.Host || free[host.Id] >= run.MemoryBytes)
            .OrderBy(host => run.Attempts.Any(attempt => attempt.Host == host.Name))
            .ThenBy(host => host.Name != run.Host)
            .ThenByDescending(host => free[host.Id])
            .ThenBy(host => host.Id).ToList();
        if (targets is [])
        {
            return new(run, [], $"no receiving host has {SizeText.Format(run.MemoryBytes)} of memory left");
        }
        free[targets[0].Id] -= run.MemoryBytes;
        return new(run, targets);
    }

    static string? WhyNotNow(RestartSite site, OpenRun run)
    {
        if (!run.IsMarked)
        {
            return "it is not marked for restarts";
        }
        if (RestartAttempt.AreExhausted(run.Attempts))
        {
            return $"it has used up its {RestartAttempt.Limit} attempts, which 'spm events' shows";
        }
        if (RestartAttempt.IsTooSoon(run.Attempts, site.Now))
        {
            return $"its restart on '{run.Attempts[^1].Host}' has failed or has not lasted, as 'spm events' shows. The next attempt "
                + $"follows after {RestartAttempt.Gap.TotalMinutes:0} minutes";
        }
        var holders = (run.Writers ?? [run.Host]).Select(site.Find).OfType<HostStanding>();
        return holders.FirstOrDefault(host => MayBeBooting(site, host)) is { } booting
            ? $"'{booting.Name}' has not been seen since the SPM's storage returned, so it gets {BootTime.TotalMinutes:0} minutes to boot"
            : null;
    }
}

using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Leases;

namespace OvirtSpm.Health;

/// <summary>The one judgement of a host, in the words that every list shows. It depends only on its arguments.</summary>
static class HostVerdict
{
    public static VerdictReply Of(PoolState pool, HostReply host)
    {
        var verdict = StateOf(pool, host);
        return pool.IsLocal || host.Kind != "node" ? verdict : verdict with { Actions = ActionsOf(pool, host, verdict.State) };
    }

    public static string? WhyNoSpm(PoolState pool) =>
        pool.Hosts.Any(host => host.Role == "spm" && pool.ConditionOf(host) == HostCondition.Running) ? null
            : "The pool has no SPM at the moment.";

    static VerdictReply StateOf(PoolState pool, HostReply host)
    {
        var hasDisks = pool.Disks?.ActiveOn(host.HostId, pool.ConditionOf(host) == HostCondition.Lost ? pool.Reports : null) is [_, ..];
        var (disks, loss) = hasDisks ? ("it still has disks in use", Severity.Critical) : (null, Severity.Warning);
        var report = pool.AnswerOf(host)?.Report;
        var isLate = host.SinceSeconds > LeaseTiming.LateAfter(TimeSpan.FromSeconds(pool.Own.Status.IoTimeoutSeconds)).TotalSeconds;
        return pool.ConditionOf(host) switch
        {
            _ when host.Kind == "other" => new("other", Severity.Warning, $"another program has this host id, which is {host.State}"),
            _ when pool.HasWithdrawn(host.HostId) => new("fenced", Severity.Warning, "it has withdrawn after losing its storage"),
            HostCondition.Unknown => new("unknown", Severity.Unknown, "this node has just started"),
            HostCondition.Lost when host.State == "dead" => new("dead", loss, disks),
            HostCondition.Lost when host.Fenced == true => new("fenced", Severity.Warning),
            HostCondition.Lost => new("lost", loss, disks),
            HostCondition.WithoutHostId => new("no host id", Severity.Critical),
            HostCondition.Restarting when host.Kind == "joining" || report is not null => new("joining", Severity.Note),
            HostCondition.Restarting when host.State != "free" => new("restarting", Severity.Note, disks),
            HostCondition.Restarting or HostCondition.Stopped => new("stopped", hasDisks ? Severity.Warning : Severity.Note, disks),
            HostCondition.Unreachable => new("unreachable", Severity.Warning, isLate ? "its renewal is overdue too" : null),
            _ when report is null && host.Reached == false => new("unreachable", Severity.Warning),
            _ when report is null && host.State == "unknown" => new("unknown", Severity.Unknown, "it has not been seen renewing yet"),
            _ when isLate => new(report is null ? "unknown" : "live", Severity.Warning, "its renewal is overdue"),
            _ when report?.Status.Role == "draining" => new("live", Severity.Ok, "it is handing the SPM role over"),
            _ => new("live", Severity.Ok, report?.Status.Role == "campaigning" ? "it is taking the SPM role over" : null),
        };
    }

    static List<ActionReply> ActionsOf(PoolState pool, HostReply host, string state)
    {
        // The registered guests of a failed host are started elsewhere.
        ActionReply[] restart = pool.Records.Any(guest => guest.Host == host.Name && guest.Wanted == DefinitionReply.Running)
            ? [new("evacuate", WhyNoReceiver(pool, host.Name))] : [];
        if (state == "dead")
        {
            // In a directory, the file server releases a dead host's disks.
            var blocksDisks = pool.Own.Status.Kind != "file" && pool.Disks?.ActiveOn(host.HostId) is not [];
            return [new(blocksDisks ? "confirm-dead" : "forget", WhyNoSpm(pool)), .. restart];
        }
        if (state is "lost" or "fenced" or "stopped")
        {
            return state == "fenced" ? [.. restart] : [];
        }
        var silent = state == "unreachable" ? $"{host.Name} does not answer." : null;
        List<ActionReply> maintenance = [new("maintenance", silent)];
        if (restart is not [] || pool.AnswerOf(host)?.Report?.Guests is [_, ..])
        {
            maintenance.Add(new("evacuate", silent ?? WhyOld(host) ?? WhyNoReceiver(pool, host.Name)));
        }
        if (pool.Records.Any(guest => (guest.Home ?? guest.Host) == host.Name && IsAway(guest, host)))
        {
            maintenance.Add(new("bring-back", silent ?? WhyOld(host)));
        }
        if (host.Role != "spm")
        {
            return [new("make-spm", WhyNoSpm(pool) ?? WhyUnready(pool, host)), .. maintenance];
        }
        var isAlone = pool.Members.All(other => other.HostId == host.HostId || WhyUnready(pool, other) is not null);
        return [new("hand-over", WhyNoSpm(pool) ?? (isAlone ? "No other host is ready to take over." : null)), .. maintenance];
    }

    /// <returns>Null if some other host might receive a guest. The migration checks the rest.</returns>
    public static string? WhyNoReceiver(PoolState pool, string? source) =>
        pool.Members.Any(other => other.Name != source && WhyUnready(pool, other) is null) ? null : "No other host is in service.";

    public static string? WhyOld(HostReply? host) =>
        Builds.PoolVersionOf(host?.Build) == Superblock.SecondVersion ? $"Upgrade {host!.Name} first, which needs no migration." : null;

    static bool IsAway(DefinitionReply guest, HostReply home) =>
        guest.AwaitsReturn == true || guest.Host != home.Name && guest.State == DefinitionReply.Running;

    static string? WhyUnready(PoolState pool, HostReply host)
    {
        if (pool.ConditionOf(host) != HostCondition.Running)
        {
            return $"{host.Name} does not answer.";
        }
        return host.Maintenance ? $"{host.Name} is in maintenance." : null;
    }
}

namespace OvirtSpm.Health;

/// <summary>The hosts that are lost, stopped or silent, or that differ from this one.</summary>
static class HostProblems
{
    /// <summary>Event times and the expiry of tokens depend on each host's own clock.</summary>
    static readonly TimeSpan ClockLimit = TimeSpan.FromSeconds(5);

    /// <summary>A host that is stopped for longer, without maintenance mode, has not returned from a reboot.</summary>
    static readonly TimeSpan RebootLimit = TimeSpan.FromMinutes(15);

    public static IEnumerable<ProblemReply> Of(PoolState pool)
    {
        var failedSpm = SpmProblems.FailedSpm(pool);
        List<ProblemReply?> problems = [.. WithoutHostId(pool), .. VersionProblems.Of(pool), Joining(pool)];
        foreach (var host in pool.Members)
        {
            var problem = pool.ConditionOf(host) switch
            {
                _ when pool.HasWithdrawn(host.HostId) => null,
                HostCondition.Lost => Lost(pool, host),
                HostCondition.Stopped or HostCondition.Restarting when IsOffNetwork(pool, host) => Lost(pool, host),
                HostCondition.Stopped => Stopped(pool, host),
                HostCondition.Restarting => Restarting(pool, host),
                HostCondition.Unreachable when host != failedSpm => Unchecked(host, pool, pool.Answers[host.HostId].Silence),
                HostCondition.Unknown => Unchecked(host, pool, "this node has just started, and has had no answer from there yet"),
                HostCondition.Running => Clock(pool, host),
                _ => null,
            };
            problems.Add(problem is null ? null : problem with { Hosts = [pool.NameOf(host)] });
            problems.Add(InMaintenance(host));
        }
        return SharedProblems.Fold([.. problems.OfType<ProblemReply>()]);
    }

    static IEnumerable<ProblemReply> WithoutHostId(PoolState pool) =>
        from report in pool.Reports
        where PoolState.ConditionOf(report.Status) == HostCondition.WithoutHostId
        // A node that waits for an old one, or has withdrawn, states that cause itself.
        where report.Warnings.All(warning => warning.Code is not (ProblemCode.Versions or ProblemCode.HostWithdrawn))
        let name = report.Status.Name
        select new ProblemReply(
            ProblemCode.NoHostId, Severity.Critical, $"'{name}' does not hold its host id",
            $"'{name}' does not hold its host id, so it cannot start guests. Check its paths to the storage, and its log",
            "journalctl -u spm-node") { Hosts = [name] };

    /// <summary>The SPM probes the hosts whose node was stopped with disks in use.</summary>
    static bool IsOffNetwork(PoolState pool, HostReply host) => pool.Reports.SelectMany(report => report.Warnings)
        .Any(warning => warning.Code == ProblemCode.HostLostWithDisks && warning.HostId == host.HostId);

    static ProblemReply Lost(PoolState pool, HostReply host)
    {
        var (title, word) = ($"'{host.Name}' is lost", Shell.Word(host.Name));
        var sign = host.State == "free" ? "its node was stopped, and it no longer answers" : "it no longer renews its host id";
        var opening = $"{title}: {(host.Fenced == true ? "it was fenced or found off" : sign)}";
        if (pool.Disks?.ActiveOn(host.HostId, pool.Reports) is not [_, ..] disks)
        {
            return new(ProblemCode.HostLost, Severity.Warning, title,
                $"{opening}. Boot it, or start its node. If it is gone for good, run 'spm host forget {word}'", $"spm host forget {word}");
        }
        var text = $"{opening}, and has {Words.Named("disk", disks)} in use. Boot it, start its node, or repair its paths";
        var command = "spm guest list --all";
        if (pool.Own.Status.Kind == "file")
        {
            text += ". If it is powered off, start its guests on another host; the file server revokes its locks";
        }
        else if (host.Fenced == true)
        {
            text += ". Its guests can start on another host now";
        }
        else
        {
            text += $". {Advice.ReleaseHost(host.Name)}. Then its guests can start on another host";
            command = host.CanFence ? $"spm host fence {word}" : $"spm host confirm-dead {word}";
        }
        return new(ProblemCode.HostLostWithDisks, Severity.Critical, title, text, command) { Disks = disks };
    }

    static ProblemReply Stopped(PoolState pool, HostReply host)
    {
        var title = $"the node of '{host.Name}' is stopped";
        if (pool.Disks?.ActiveOn(host.HostId) is not [_, ..] disks)
        {
            var isExpected = host.Maintenance || host.SinceSeconds < RebootLimit.TotalSeconds;
            var forget = $"spm host forget {Shell.Word(host.Name)}";
            return new(ProblemCode.NodeStopped, isExpected ? Severity.Note : Severity.Warning, title,
                $"{title}, or waits for its storage. Boot the host, and check 'systemctl status spm-node' there. If it is gone for good, "
                + $"run '{forget}'", forget);
        }
        var consequence = pool.Own.Status.Kind == "file" ? "its guests are not watched" : "its disks cannot grow";
        return new(ProblemCode.NodeStopped, Severity.Warning, title,
            $"{title}, and has {Words.Named("disk", disks)} in use. Until it is started, {consequence}", "systemctl start spm-node")
        {
            Disks = disks,
        };
    }

    static ProblemReply Restarting(PoolState pool, HostReply host)
    {
        var isStopped = host.HostId != pool.Own.Status.HostId && host.State == "free";
        var title = $"the node of '{pool.NameOf(host)}' {(isStopped ? "has just stopped" : "is restarting")}";
        var disks = pool.Disks?.ActiveOn(host.HostId) ?? [];
        var text = disks is [] ? title : $"{title}, and has {Words.Named("disk", disks)} in use";
        return new(ProblemCode.Restarting, Severity.Note, title, text, "spm host list") { Disks = disks };
    }

    /// <summary>A starting node is missing from its own list of hosts at first, and has a lease before it has joined.</summary>
    static ProblemReply? Joining(PoolState pool)
    {
        var own = pool.Own.Status;
        var isStarting = own is { RestartingSeconds: not null, JoinedSeconds: null };
        if (!isStarting || PoolState.ConditionOf(own) == HostCondition.WithoutHostId)
        {
            return null;
        }
        if (pool.Members.Any(host => host.HostId == own.HostId && pool.ConditionOf(host) == HostCondition.Restarting))
        {
            return null;
        }
        var title = $"the node of '{own.Name}' is restarting";
        return pool.Hosts is [] ? ProblemList.Unchecked(title, "spm host list")
            : new(ProblemCode.Restarting, Severity.Note, title, title, "spm host list") { Hosts = [own.Name] };
    }

    static ProblemReply Unchecked(HostReply host, PoolState pool, string? why)
    {
        var name = pool.NameOf(host);
        var title = pool.ConditionOf(host) == HostCondition.Unknown ? $"the state of '{name}' is not known" : $"'{name}' does not answer";
        return new(ProblemCode.Unchecked, Severity.Unknown, title,
            $"'{name}' holds its host id, but its guests and paths could not be checked: {why?.TrimEnd('.')}", "spm host list");
    }

    static ProblemReply? Clock(PoolState pool, HostReply host)
    {
        var ahead = pool.Answers.GetValueOrDefault(host.HostId)?.ClockAhead ?? TimeSpan.Zero;
        if (ahead.Duration() <= ClockLimit)
        {
            return null;
        }
        var direction = ahead > TimeSpan.Zero ? "ahead of" : "behind";
        return new(ProblemCode.Clock, Severity.Warning, $"the clock of '{host.Name}' differs",
            $"the clock of '{host.Name}' is {ahead.Duration().TotalSeconds:0} s {direction} that of '{pool.Own.Status.Name}'. This affects "
            + "the event log and tokens, but not leases. Synchronize both clocks", "chronyc tracking");
    }

    static ProblemReply? InMaintenance(HostReply host)
    {
        if (!host.Maintenance)
        {
            return null;
        }
        var title = $"'{host.Name}' is in maintenance mode";
        return new(ProblemCode.Maintenance, Severity.Note, title, $"{title}, and will not become the SPM", NoSuccessor.Remedy(host.Name))
        {
            Hosts = [host.Name],
        };
    }
}

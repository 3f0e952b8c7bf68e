namespace OvirtSpm.Health;

/// <summary>Whether there is an SPM, and a host that could replace it.</summary>
static class SpmProblems
{
    const string Meanwhile = "Meanwhile, no disk can grow or change";

    public static IEnumerable<ProblemReply> Of(PoolState pool)
    {
        var problem = pool.Reports.Find(report => report.Leads) is { } spm ? WithoutSuccessor(pool, spm.Status) : WithoutSpm(pool);
        return problem is null ? [] : [problem];
    }

    /// <summary>The host that holds the SPM lease, but does not serve.</summary>
    public static HostReply? FailedSpm(PoolState pool)
    {
        if (pool.Reports.Exists(report => report.Leads))
        {
            return null;
        }
        var holder = HolderOf(pool);
        return holder is null || pool.ConditionOf(holder) is HostCondition.Running or HostCondition.Restarting or HostCondition.Unknown
            ? null : holder;
    }

    /// <summary>A node knows the SPM lease only while it holds its host id.</summary>
    static StatusReply? ViewOf(PoolState pool) =>
        pool.Reports.Select(report => report.Status).FirstOrDefault(one => one.LeaseMarginSeconds > 0);

    static HostReply? HolderOf(PoolState pool) =>
        ViewOf(pool)?.LeaderId is { } id ? pool.Hosts.FirstOrDefault(host => host.HostId == id) : null;

    /// <summary>A pool that has only ever had one host expects no failover.</summary>
    static ProblemReply? WithoutSuccessor(PoolState pool, StatusReply spm)
    {
        if (pool.Members.All(host => host.HostId == spm.HostId) || Obstacle(pool, spm.HostId) is not { } obstacle)
        {
            return null;
        }
        return new(ProblemCode.NoSuccessor, Severity.Warning, "the SPM has no standby host",
            $"if the SPM '{spm.Name}' fails, no host can take over: {obstacle.Why}", obstacle.Command) { Hosts = obstacle.Hosts };
    }

    static ProblemReply? WithoutSpm(PoolState pool)
    {
        if (ViewOf(pool) is not { } view)
        {
            var isStarting = pool.Reports.Exists(report => PoolState.ConditionOf(report.Status) == HostCondition.Restarting);
            return isStarting ? null : NoSpm($"there is no SPM, because no node that answers holds its host id. {Meanwhile}", "spm doctor");
        }
        var failed = FailedSpm(pool);
        var holder = HolderOf(pool);
        var isElecting = !pool.Reports.Exists(report => report.Warnings.Any(one => one.Code == ProblemCode.Election));
        var opening = failed is null ? "there is no SPM" : $"the SPM '{failed.Name}' does not answer";
        if (holder is not null && failed is null && view.VacantSeconds is null)
        {
            // The lease has a live holder that is taking over, was not asked, or is a command without a node.
            return null;
        }
        if (Obstacle(pool, failed?.HostId) is { } obstacle)
        {
            var text = $"{opening}, and no host can take over: {obstacle.Why}. {Meanwhile}";
            return NoSpm(text, obstacle.Command) with { Title = opening, Hosts = [.. NameOf(failed), .. obstacle.Hosts] };
        }
        if (failed is not null)
        {
            return NoSpm($"{opening}. {Outlook(view)}. {Meanwhile}", "spm host list") with { Title = opening, Hosts = [failed.Name] };
        }
        if (isElecting && !(view.VacantSeconds > pool.GraceSeconds))
        {
            return new(ProblemCode.Restarting, Severity.Note, "an SPM is being elected", "an SPM is being elected", "spm host list");
        }
        return NoSpm($"there is no SPM, and no host has been elected. {Meanwhile}", "spm doctor");
    }

    static string Outlook(StatusReply view)
    {
        if (view.LeaderMayBeDeposed)
        {
            return "If it is dead, another host takes over within seconds";
        }
        var left = view.FailoverBoundSeconds - (view.LeaderSilentSeconds ?? 0);
        return left > 0 ? $"If it is dead, another host takes over within {Math.Ceiling(left / 5) * 5:0} s"
            : "Another host should have taken over by now";
    }

    /// <returns>Null if some host besides the SPM may become the SPM.</returns>
    static (string Why, string Command, IReadOnlyList<string> Hosts)? Obstacle(PoolState pool, int? spm)
    {
        var others = pool.Members.Where(host => host.HostId != spm).ToList();
        var running = others.FindAll(host =>
            pool.ConditionOf(host) is not (HostCondition.WithoutHostId or HostCondition.Lost or HostCondition.Stopped));
        if (others is [] || running.Exists(host => !host.Maintenance))
        {
            return null;
        }
        var names = running.ConvertAll(host => host.Name);
        if (names is [var first, ..])
        {
            return (NoSuccessor.Explain(names), NoSuccessor.Remedy(first), names);
        }
        var absent = others.Where(host => !pool.HasWithdrawn(host.HostId)).Select(host => host.Name).ToList();
        if (absent is [])
        {
            var withdrawn = others.ConvertAll(host => host.Name);
            return ($"the others have withdrawn. Repair the paths of {Words.Names(withdrawn)}, and reboot", "spm host list", withdrawn);
        }
        return ($"{NoSuccessor.Explain([])} on {Words.Names(absent)}", "systemctl start spm-node", absent);
    }

    static string[] NameOf(HostReply? host) => host is null ? [] : [host.Name];

    static ProblemReply NoSpm(string text, string command) => new(ProblemCode.NoSpm, Severity.Critical, "there is no SPM", text, command);
}

namespace OvirtSpm.Health;

/// <summary>A code whose problems have begun, grown or ended.</summary>
/// <param name="Mark">Its severity is <c>note</c> if they have ended but their incident has not. No hook runs for that.</param>
/// <param name="Problems">Empty if they have ended.</param>
sealed record Announcement(ProblemMark Mark, IReadOnlyList<ProblemReply> Problems);

/// <summary>Decides when a problem is announced: once it has lasted, again if it gets worse, and once it has stayed away.</summary>
sealed class Announcements
{
    /// <summary>Shorter problems, such as a pause until the next extend, are not announced.</summary>
    public static readonly TimeSpan Settle = TimeSpan.FromSeconds(30);

    /// <summary>While a host is away, its problems are out of sight but have not ended.</summary>
    static readonly TimeSpan SettleWhileIncomplete = TimeSpan.FromMinutes(5);

    readonly Dictionary<string, ProblemMark> announced = [];
    readonly Dictionary<string, TimeSpan> changedSince = [];

    /// <summary>The hosts that each code concerns, or concerned last if its end has not been announced.</summary>
    readonly Dictionary<string, HashSet<string>> hostsOf = [];

    /// <summary>The hosts that each code concerned when it was last kept. A code that was adopted has no entry yet.</summary>
    readonly Dictionary<string, HashSet<string>> namedHosts = [];

    /// <summary>Takes over what any host has announced.</summary>
    /// <param name="marks">Oldest first.</param>
    public void Adopt(IEnumerable<ProblemMark> marks)
    {
        foreach (var mark in marks)
        {
            Keep(mark);
        }
    }

    /// <param name="now">The time on any monotonic clock.</param>
    public List<Announcement> Step(HealthReply health, PoolState pool, TimeSpan now)
    {
        var current = health.Problems.Where(problem => problem.Severity != Severity.Note).ToLookup(problem => problem.Code);
        var codes = current.Select(same => same.Key).ToList();
        RememberHosts(current, pool);
        List<Announcement> due = [];
        foreach (var code in codes.Union(announced.Keys).Union(changedSince.Keys).ToList())
        {
            List<ProblemReply> problems = IsExplained(code) ? [] : [.. current[code]];
            var mark = MarkOf(code, problems);
            var mayBeHidden = MayBeHidden(code, pool);
            if (problems is [] && (mayBeHidden || !announced.ContainsKey(code)))
            {
                changedSince.Remove(code);
                continue;
            }
            if (problems is [] && Incidents.Continues(code, codes))
            {
                mark = mark with { Severity = Severity.Note };
            }
            // A host that is away keeps its place in the count, which must not hide the same problem on another host.
            var hasNewHost = mayBeHidden && namedHosts.TryGetValue(code, out var named) && !named.IsSupersetOf(HostsOf(code));
            if (!IsNews(mark) && !hasNewHost)
            {
                changedSince.Remove(code);
                if (!pool.IsIncomplete && !mayBeHidden)
                {
                    // A problem that has eased is announced again when it gets worse.
                    Keep(mark);
                    NameHosts(code);
                }
                continue;
            }
            changedSince.TryAdd(code, now);
            if (now - changedSince[code] >= WaitFor(mark, pool))
            {
                changedSince.Remove(code);
                Keep(mark);
                NameHosts(code);
                due.Add(new Announcement(mark, problems));
            }
        }
        return due;
    }

    void RememberHosts(ILookup<string, ProblemReply> current, PoolState pool)
    {
        foreach (var code in hostsOf.Keys.Where(code => !current.Contains(code) && !announced.ContainsKey(code)).ToList())
        {
            hostsOf.Remove(code);
        }
        foreach (var same in current)
        {
            var hosts = same.SelectMany(problem => problem.Hosts).ToHashSet();
            if (announced.ContainsKey(same.Key) && MayBeHidden(same.Key, pool))
            {
                hosts.UnionWith(hostsOf.GetValueOrDefault(same.Key) ?? []);
            }
            hostsOf[same.Key] = hosts;
        }
    }

    void NameHosts(string code) => namedHosts[code] = HostsOf(code);

    HashSet<string> HostsOf(string code) => hostsOf.GetValueOrDefault(code) ?? [];

    bool MayBeHidden(string code, PoolState pool) => Incidents.MayBeHidden(code, hostsOf.GetValueOrDefault(code), pool);

    /// <summary>The announcement of a cause names all hosts that this code concerns.</summary>
    bool IsExplained(string code)
    {
        var named = Incidents.CausesOf(code).SelectMany(HostsOf);
        return !announced.ContainsKey(code) && hostsOf.GetValueOrDefault(code) is { Count: > 0 } hosts && hosts.IsSubsetOf(named);
    }

    static TimeSpan WaitFor(ProblemMark mark, PoolState pool)
    {
        if (mark.Severity is Severity.Ok or Severity.Note)
        {
            return pool.IsIncomplete ? SettleWhileIncomplete : Settle;
        }
        return Incidents.MayBeFailover(mark, pool) ? Settle + TimeSpan.FromSeconds(pool.Own.Status.FailoverBoundSeconds) : Settle;
    }

    /// <param name="problems">The worst one comes first.</param>
    static ProblemMark MarkOf(string code, List<ProblemReply> problems)
    {
        var objects = problems.SelectMany(problem => problem.Hosts);
        // The disks of one host become overdue one after another, as they were backed up.
        if (code != ProblemCode.BackupOverdue)
        {
            objects = objects.Concat(problems.SelectMany(problem => problem.Guests.Concat(problem.Disks)));
        }
        return new ProblemMark(code, problems is [] ? Severity.Ok : problems[0].Severity, objects.Distinct().Count());
    }

    bool IsNews(ProblemMark mark)
    {
        if (!announced.TryGetValue(mark.Code, out var before))
        {
            return true;
        }
        if (mark.Severity is Severity.Ok or Severity.Note)
        {
            return mark.Severity != before.Severity;
        }
        return Severity.RankOf(mark.Severity) < Severity.RankOf(before.Severity) || mark.Objects > before.Objects;
    }

    void Keep(ProblemMark mark)
    {
        announced[mark.Code] = mark;
        if (mark.Severity == Severity.Ok)
        {
            announced.Remove(mark.Code);
        }
    }
}

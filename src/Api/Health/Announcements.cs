namespace OvirtSpm.Api.Health;

/// <summary>A code whose problems have begun, grown or ended.</summary>
/// <param name="Problems">Empty if they have ended.</param>
sealed record Announcement(ProblemMark Mark, IReadOnlyList<ProblemReply> Problems);

/// <summary>Decides when a problem is announced: once it has lasted, again if it gets worse, and once it has stayed away.</summary>
sealed class Announcements
{
    /// <summary>Shorter problems, such as a pause until the next extend, are not announced.</summary>
    public static readonly TimeSpan Settle = TimeSpan.FromSeconds(30);

    /// <summary>While a host is away, its problems are out of sight but have not ended.</summary>
    static readonly TimeSpan SettleWhileIncomplete = TimeSpan.FromMinutes(5);

    /// <summary>Only a host's own node can tell whether these problems have ended.</summary>
    static readonly string[] OfOneHost =
        [ProblemCode.GuestPaused, ProblemCode.ExtendRefused, ProblemCode.PathFailed, ProblemCode.BackupFailed];

    readonly Dictionary<string, ProblemMark> announced = [];
    readonly Dictionary<string, TimeSpan> changedSince = [];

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
    public List<Announcement> Step(HealthReply health, bool isIncomplete, TimeSpan now)
    {
        var current = health.Problems.Where(problem => problem.Severity != Severity.Note).ToLookup(problem => problem.Code);
        var isHostAway = current.Contains(ProblemCode.NodeStopped) || current.Contains(ProblemCode.HostLostWithDisks)
            || current.Contains(ProblemCode.Unchecked);
        List<Announcement> due = [];
        foreach (var code in current.Select(same => same.Key).Union(announced.Keys).Union(changedSince.Keys).ToList())
        {
            var mark = MarkOf(code, [.. current[code]]);
            var mayBeHidden = isHostAway && OfOneHost.Contains(code);
            if (mayBeHidden && mark.Severity == Severity.Ok)
            {
                changedSince.Remove(code);
                continue;
            }
            if (!IsNews(mark))
            {
                changedSince.Remove(code);
                if (!isIncomplete && !mayBeHidden)
                {
                    // A problem that has eased is announced again when it gets worse.
                    Keep(mark);
                }
                continue;
            }
            changedSince.TryAdd(code, now);
            var wait = mark.Severity == Severity.Ok && isIncomplete ? SettleWhileIncomplete : Settle;
            if (now - changedSince[code] >= wait)
            {
                changedSince.Remove(code);
                Keep(mark);
                due.Add(new Announcement(mark, [.. current[code]]));
            }
        }
        return due;
    }

    /// <param name="problems">The worst one comes first.</param>
    static ProblemMark MarkOf(string code, List<ProblemReply> problems)
    {
        var objects = problems.SelectMany(problem => problem.Hosts.Concat(problem.Guests).Concat(problem.Disks)).Distinct().Count();
        return new ProblemMark(code, problems is [] ? Severity.Ok : problems[0].Severity, objects);
    }

    bool IsNews(ProblemMark mark)
    {
        if (!announced.TryGetValue(mark.Code, out var before))
        {
            return mark.Severity != Severity.Ok;
        }
        var isWorse = Severity.RankOf(mark.Severity) < Severity.RankOf(before.Severity) || mark.Objects > before.Objects;
        return isWorse || mark.Severity == Severity.Ok;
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

namespace OvirtSpm.Health;

/// <summary>The one judgement of a pool's health. It depends only on its argument.</summary>
static class ProblemList
{
    public const string Late = "the verdict did not arrive in time. 'spm health' waits for it";

    public static HealthReply Of(PoolState pool)
    {
        var problems = AllOf(pool);
        if (pool.Own.Warnings.Any(warning => warning.Code == ProblemCode.HostWithdrawn && warning.HostId == pool.Own.Status.HostId))
        {
            // R65: this host no longer follows the pool, so it would take the others for lost.
            var own = problems.First(problem => problem.Code == ProblemCode.HostWithdrawn);
            return HealthReply.Of([own with { Severity = Severity.Critical }]);
        }
        // R57: the missing SPM, host ids and volumes are then only its consequences, and their remedies would mislead.
        var reverts = problems.FindAll(problem => problem.Code == ProblemCode.StorageReverted);
        var isInUseAgain = pool.Reports.Exists(report =>
            report.Status.Role == HostReport.Leading && report.Warnings.All(warning => warning.Code != ProblemCode.StorageReverted));
        return HealthReply.Of(reverts is [] || isInUseAgain ? problems : reverts);
    }

    public static ProblemReply Unchecked(string why, string command) =>
        new(ProblemCode.Unchecked, Severity.Unknown, "the pool could not be checked", $"the pool could not be checked: {why}", command);

    static List<ProblemReply> AllOf(PoolState pool) =>
    [
        .. SpmProblems.Of(pool), .. NodeProblems.Of(pool), .. HostProblems.Of(pool), .. BackupProblems.Of(pool), .. StuckTasks(pool),
        .. Forecast(pool), .. Unread(pool), .. Partial(pool),
    ];

    /// <summary>Whether the verdict depends on the volumes. That of a healthy pool without automatic backups does not.</summary>
    public static bool NeedsDisks(PoolState pool)
    {
        return pool.Absent.Any() || pool.Reports.Exists(report =>
            report.Backups is not []
            || report.Warnings.Any(ConcernsDisks)
            || report.Tasks.Any(task => IsStuck(task, report, pool)));
    }

    public static bool NeedsRecords(PoolState pool) =>
        pool.Members.Any(host => pool.ConditionOf(host) is HostCondition.Lost or HostCondition.Unreachable)
        || pool.Reports.Exists(report => report.Warnings.Any(warning => warning.Code == ProblemCode.GuestInterrupted));

    /// <summary>Such a warning is shown with the names of the disks instead of their UUIDs.</summary>
    static bool ConcernsDisks(WarningReply warning) =>
        warning.Volumes is not [] || warning.Guest is not null || warning.Code is ProblemCode.Guest or ProblemCode.TaskStuck;

    /// <summary>A served backup makes no progress while its client reads it, which may take a night.</summary>
    static bool IsStuck(TaskReply task, HostReport report, PoolState pool)
    {
        var limit = task.Guest?.Exports is not null || task.Kind == "download" ? TimeSpan.FromHours(24) : TimeSpan.FromMinutes(30);
        return !task.HasEnded && (report.Status.Time ?? pool.Now) - task.Progressed > limit;
    }

    static IEnumerable<ProblemReply> StuckTasks(PoolState pool)
    {
        foreach (var report in pool.Reports)
        {
            foreach (var task in TaskList.WithoutSteps(report.Tasks).Where(task => IsStuck(task, report, pool)))
            {
                var disk = TaskList.SubjectOf(task, pool.Names);
                var what = $"the task '{TaskList.KindOf(task)}' of '{disk}'";
                var waits = task.Guest?.Waits ?? task.Details?.Waits;
                var text = $"{what} has made no progress since {Words.Time(task.Progressed!.Value)}"
                    + (waits is null ? "" : $": {pool.Names.Apply(waits).TrimEnd('.')}");
                yield return new(
                    ProblemCode.TaskStuck, Severity.Warning, $"{what} is stuck", text, $"spm task show {Shell.Word(task.Task)}")
                {
                    Hosts = [report.Status.Name], Disks = [disk], Guests = task.Guest is { } guest ? [guest.Name] : [],
                };
            }
        }
    }

    /// <summary>This is only a note, because it extrapolates the last five minutes.</summary>
    static IEnumerable<ProblemReply> Forecast(PoolState pool)
    {
        if (pool.Reports.Find(report => report.Leads)?.Status is not { Space: { Level: "ample", SecondsToFull: { } seconds } })
        {
            yield break;
        }
        if (TimeSpan.FromSeconds(Math.Min(seconds, int.MaxValue)) is { TotalDays: < 7 } left)
        {
            var text = $"the pool will be full in {Words.Duration(left)} at the rate of the last minutes";
            yield return new(ProblemCode.SpaceForecast, Severity.Note, text, text, "spm disk list");
        }
    }

    static IEnumerable<ProblemReply> Partial(PoolState pool) => pool.IsPartial ? [Unchecked(Late, "spm health")] : [];

    static IEnumerable<ProblemReply> Unread(PoolState pool) => pool.Unread.OrderBy(one => one.Key).Select(one => new ProblemReply(
        ProblemCode.Unchecked, Severity.Unknown, $"{one.Key} could not be checked",
        $"{one.Key} could not be checked on '{pool.Own.Status.Name}': {one.Value}", "spm doctor") { Hosts = [pool.Own.Status.Name] });
}

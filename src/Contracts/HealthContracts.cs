namespace OvirtSpm.Contracts;

/// <summary>The health of a domain and its hosts.</summary>
/// <param name="Verdict"><c>critical</c>, <c>warning</c> or <c>unknown</c>, after the worst problem; otherwise <c>ok</c>.</param>
/// <param name="Problems">The worst problem comes first.</param>
public sealed record HealthReply(string Verdict, IReadOnlyList<ProblemReply> Problems)
{
    public static HealthReply Of(IEnumerable<ProblemReply> problems)
    {
        var sorted = problems.OrderBy(problem => Severity.RankOf(problem.Severity)).ToList();
        var worst = sorted.Find(problem => problem.Severity != Severity.Note);
        return new HealthReply(worst?.Severity ?? Severity.Ok, sorted);
    }
}

/// <summary>Something that the pool's operator should know.</summary>
/// <param name="Code">A stable name for the kind of problem, such as <c>no-spm</c>.</param>
/// <param name="Severity">
/// <c>critical</c>: guests are affected or soon will be · <c>warning</c>: needs attention · <c>unknown</c>: could not be checked ·
/// <c>note</c>: does not count for the verdict.
/// </param>
/// <param name="Title">A headline.</param>
/// <param name="Text">The whole message, with the cause and the remedy.</param>
/// <param name="Command">The command that solves the problem, or else shows more about it.</param>
public sealed record ProblemReply(string Code, string Severity, string Title, string Text, string Command)
{
    public IReadOnlyList<string> Hosts { get => field ?? []; init; }

    public IReadOnlyList<string> Guests { get => field ?? []; init; }

    public IReadOnlyList<string> Disks { get => field ?? []; init; }

    /// <summary>If the hosts report the problem as a warning of their own: the text without their names.</summary>
    public string? Warning { get; init; }

    /// <summary>The domain's name. Only <c>spm health</c> sets it.</summary>
    public string? DomainName { get; init; }
}

/// <summary>The state of a guest or a host, as every list shows it.</summary>
/// <param name="Severity">As that of a problem, or <c>ok</c>.</param>
/// <param name="Reason">Why it is in that state, or what else is wrong with it.</param>
public sealed record VerdictReply(string State, string Severity, string? Reason = null)
{
    /// <summary>The actions that apply in this state.</summary>
    public IReadOnlyList<ActionReply> Actions { get => field ?? []; init; }
}

/// <param name="WhyNot">Null if the action can work now.</param>
public sealed record ActionReply(string Name, string? WhyNot);

/// <summary>The values of a guest's <see cref="VerdictReply.State"/>. docs/reference/guests.md explains them.</summary>
public static class GuestStates
{
    public const string
        Starting = "starting", Running = "running", Paused = "paused", Panicked = "panicked", Stopping = "stopping", Stopped = "stopped",
        Saved = "saved", Restarting = "restarting", Interrupted = "interrupted", Unknown = "unknown", Blocked = "blocked",
        Moving = "moving", Damaged = "damaged";
}

/// <summary>What the event log keeps of a problem, so that the next SPM knows which ones were announced.</summary>
/// <param name="Severity"><c>ok</c> once the problem has ended.</param>
/// <param name="Objects">The number of hosts, guests and disks that it concerned.</param>
public sealed record ProblemMark(string Code, string Severity, int Objects);

/// <summary>The values of <see cref="ProblemReply.Severity"/> and <see cref="HealthReply.Verdict"/>.</summary>
public static class Severity
{
    public const string Critical = "critical", Warning = "warning", Unknown = "unknown", Note = "note", Ok = "ok";

    /// <returns>0 for the worst.</returns>
    public static int RankOf(string severity) => severity switch
    {
        Critical => 0,
        Warning => 1,
        Unknown => 2,
        _ => 3,
    };
}

/// <summary>The values of <see cref="ProblemReply.Code"/>. Each has its entry in docs/reference/troubleshooting.md.</summary>
public static class ProblemCode
{
    public const string
        NoSpm = "no-spm", NoSuccessor = "no-successor", Election = "election", InterimSpm = "interim-spm",
        HostLostWithDisks = "host-lost-with-disks", HostLost = "host-lost", NodeStopped = "node-stopped", NoHostId = "no-host-id",
        Restarting = "restarting", Maintenance = "maintenance", Unreachable = "unreachable", FencingFailed = "fencing-failed",
        FenceUnready = "fence-unready", HostWithdrawn = "host-withdrawn",
        FencedHostRuns = "fenced-host-runs", Watchdog = "watchdog", LateWrite = "late-write", Clock = "clock", Versions = "versions",
        GuestPaused = "guest-paused", ExtendRefused = "extend-refused", GuestUnstartable = "guest-unstartable", Guest = "guest",
        GuestInterrupted = "guest-interrupted", RestartUnready = "restart-unready", MigrationBlocked = "migration-blocked",
        Space = "space", SpaceForecast = "space-forecast", MetadataSize = "metadata-size", PathFailed = "path-failed", Storage = "storage",
        Volumes = "volumes", BackupFailed = "backup-failed", BackupOverdue = "backup-overdue", BackupMissing = "backup-missing",
        StorageReverted = "storage-reverted", TaskStuck = "task-stuck", ServiceFailed = "service-failed",
        Node = "node", Unchecked = "unchecked";
}

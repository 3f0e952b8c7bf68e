namespace OvirtSpm.Health;

/// <summary>The state that must be queried from each host, because it is not on the storage.</summary>
/// <param name="Tasks">All tasks that the host runs or has run: as the SPM, for its guests, and with several steps.</param>
sealed record HostReport(
    StatusReply Status, IReadOnlyList<GuestReply> Guests, IReadOnlyList<TaskReply> Tasks, IReadOnlyList<BackupAgeReply> Backups)
{
    /// <summary>The role in which a node reports the pool's space and tasks.</summary>
    public const string Leading = "leading";

    /// <summary>The last automatic backup runs.</summary>
    public IReadOnlyList<BackupRunReply> BackupRuns { get; init; } = [];

    /// <summary>The host is the SPM, or is still handing that role over.</summary>
    public bool Leads => IsLeading(Status);

    public IReadOnlyList<WarningReply> Warnings => Status.Ranked ?? [];

    /// <inheritdoc cref="Leads"/>
    public static bool IsLeading(StatusReply status) => status.Role is Leading or "draining";
}

namespace OvirtSpm.Api.Web;

/// <summary>The state that must be queried from each host, because it is not on the storage.</summary>
/// <param name="Tasks">All tasks that the host runs or has run: as the SPM, for its guests, and with several steps.</param>
sealed record HostReport(
    StatusReply Status, IReadOnlyList<GuestReply> Guests, IReadOnlyList<TaskReply> Tasks, IReadOnlyList<BackupAgeReply> Backups)
{
    /// <summary>The role in which a node reports the pool's space and tasks.</summary>
    public const string Leading = "leading";
}

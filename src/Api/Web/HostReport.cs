namespace OvirtSpm.Api.Web;

/// <summary>The state that must be queried from each host, because it is not on the storage.</summary>
/// <param name="Tasks">Null unless the host is the SPM.</param>
sealed record HostReport(StatusReply Status, IReadOnlyList<GuestReply> Guests, IReadOnlyList<TaskReply>? Tasks)
{
    /// <summary>The role in which a node reports the pool's space and tasks.</summary>
    public const string Leading = "leading";
}

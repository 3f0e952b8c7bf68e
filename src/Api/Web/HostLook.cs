namespace OvirtSpm.Api.Web;

/// <summary>What only the host itself knows.</summary>
/// <param name="Tasks">Null of a host that is not the SPM.</param>
sealed record HostLook(StatusReply Status, IReadOnlyList<GuestReply> Guests, IReadOnlyList<TaskReply>? Tasks)
{
    /// <summary>The role in which a node has the pool's space and tasks.</summary>
    public const string Leading = "leading";
}

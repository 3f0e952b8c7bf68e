namespace OvirtSpm.Contracts;

/// <summary>A pool's space and the rules for it. Sizes are bytes, rates bytes per second.</summary>
/// <param name="SizeBytes">The total space available to volumes.</param>
/// <param name="PromisedBytes">The provisioned space: the sum of the sizes to which the volumes can grow.</param>
/// <param name="PromiseLimitBytes">The limit on provisioned space; null for none.</param>
/// <param name="ReserveBytes">The space that is reserved for running guests.</param>
/// <param name="Level">
/// <c>ample</c>, <c>low</c>, <c>soon</c>, <c>reserve</c> or <c>full</c>; null if the responder does not monitor the space.
/// </param>
/// <param name="SecondsToFull">
/// The time until the pool is full, at the allocation rate of the last few minutes; null while nothing is being allocated,
/// or while all volumes on a LUN fit at their maximum.
/// </param>
/// <param name="Takeover">The takeover mode: <c>quick</c>, or null for the default, <c>proven</c>.</param>
/// <param name="State"><c>active</c>, or <c>closed</c> to new disks.</param>
/// <param name="Discard">Space that is freed by deletions, merges and reductions is discarded.</param>
/// <param name="MaxDiskBytes">The largest virtual size of a disk.</param>
/// <param name="Subclusters">New overlays have subclusters, so that a first write does not copy a whole cluster.</param>
/// <param name="FormerNames">Names that disks have had, and that are therefore never taken as a UUID prefix.</param>
public sealed record SpaceReply(
    long SizeBytes, long FreeBytes, long PromisedBytes, int? OvercommitPercent, long? PromiseLimitBytes, long ReserveBytes, int WarnPercent,
    string? Level = null, double? BytesPerSecond = null, double? SecondsToFull = null, long UnseenBytes = 0,
    string? Takeover = null, string? State = null, bool? Discard = null, long? MaxDiskBytes = null,
    bool? Subclusters = null, IReadOnlyList<string>? FormerNames = null);

/// <summary>Changes the pool's rules. A null field leaves that rule unchanged.</summary>
/// <param name="OvercommitPercent">The limit on provisioned space, as a percentage of the pool's size; 0 for none.</param>
/// <param name="ReservePercent">
/// The reserve as a percentage of the pool's size. If <c>reserveMib</c> is also set, the larger reserve applies.
/// </param>
/// <param name="Takeover">
/// The takeover mode: <c>quick</c> replaces a silent SPM within seconds; <c>proven</c> waits until it is proven dead.
/// </param>
/// <param name="State">The domain's state: <c>active</c>, or <c>closed</c> to new disks.</param>
/// <param name="MaxDiskBytes">The largest virtual size of a disk: a whole number of tebibytes, from 8 to 64.</param>
/// <param name="Subclusters">New overlays have subclusters, so that a first write does not copy a whole cluster.</param>
public sealed record SpaceRequest(
    int? OvercommitPercent = null, int? ReservePercent = null, long? ReserveMib = null, int? WarnPercent = null,
    string? Takeover = null, string? State = null, bool? Discard = null, long? MaxDiskBytes = null, bool? Subclusters = null)
    : IPoolRequest<SpaceReply>
{
    /// <summary>A name that a disk is about to lose. Clients cannot set it.</summary>
    internal string? FormerName { get; init; }
}

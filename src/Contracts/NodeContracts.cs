namespace OvirtSpm.Contracts;

/// <summary>What a node says of itself. Durations are seconds.</summary>
/// <param name="LeaseMarginSeconds">Time left in which this host may act, if it never renewed again; 1e9 on a host's own disk, where nothing has to be renewed.</param>
/// <param name="Watchdog"><c>none (unsafe)</c> unless a watchdog would reset this host when it hangs.</param>
/// <param name="Space">Only the SPM's answer has it.</param>
/// <param name="Url">Where this node tells other hosts that it answers.</param>
/// <param name="OwnHostOnly">No other host can use that address.</param>
/// <param name="LeaderSilentSeconds">Since the SPM's lease was last seen to be renewed; null when this node is the SPM, or there is none.</param>
/// <param name="LeaderOutOfReach">The SPM is on another machine and tells an address that only its own host can use.</param>
/// <param name="Time">By this host's clock.</param>
/// <param name="Ranked">The same warnings, with how bad each is.</param>
/// <param name="Kind">Of the domain, as in <see cref="DomainReply"/>. On a host's own disk one node is the only one: it leads without a lease.</param>
/// <param name="StaleWrites">Writes of a former SPM that landed late on the metadata, were found and replaced from memory.</param>
/// <param name="DeposedHostId">Set while this node is the interim SPM: the former SPM, which may still write.</param>
public sealed record StatusReply(
    string Domain,
    int HostId,
    string Name,
    string Role,
    ulong? Generation,
    ulong? Epoch,
    double LeaseMarginSeconds,
    int? LeaderId,
    string? LeaderName,
    string? LeaderUrl,
    uint? Seqno,
    long? FreeBytes,
    double IoTimeoutSeconds,
    double WatchdogTimeoutSeconds,
    string Watchdog,
    double FailoverBoundSeconds,
    long Commits,
    long CommittedRequests,
    long StaleWrites,
    IReadOnlyList<ActiveVolumeReply> Active,
    IReadOnlyList<string> Warnings,
    SpaceReply? Space = null,
    IReadOnlyList<MultipathReply>? Multipath = null,
    string? Url = null,
    bool OwnHostOnly = false,
    double? LeaderSilentSeconds = null,
    bool LeaderOutOfReach = false,
    bool PassesOn = false,
    DateTimeOffset? Time = null,
    IReadOnlyList<WarningReply>? Ranked = null,
    string Kind = "block",
    DataPathReply? DataPath = null,
    int? DeposedHostId = null);

/// <summary>The way of guests' reads and writes to a LUN.</summary>
/// <param name="Activation">Of the next volume: <c>dm</c> or <c>nbd</c>.</param>
/// <param name="Nbd">What serves the sockets: <c>io_uring</c> or <c>threads</c>.</param>
/// <param name="WhyNotDm">Where the node had the choice.</param>
public sealed record DataPathReply(string Activation, string Nbd, string? WhyNotDm, string? WhyNotIoUring)
{
    public string Describe() => Activation == "dm"
        ? "mapped by the kernel"
        : $"NBD by {Nbd}{(WhyNotIoUring is null ? "" : $" ({WhyNotIoUring})")}{(WhyNotDm is null ? "" : $"; not mapped by the kernel, because {WhyNotDm}")}";
}

/// <param name="Level"><c>bad</c>: guests stand or soon will · <c>care</c>: somebody should look · <c>note</c>: known, and no news.</param>
public sealed record WarningReply(string Level, string Text)
{
    public const string Bad = "bad", Care = "care", Note = "note";
}

/// <summary>One device of the domain that this host reaches by several paths.</summary>
/// <param name="QueueSeconds">How long I/O waits when it has no path; null when multipathd does not say, or for ever.</param>
public sealed record MultipathReply(string Device, string Name, string Wwid, IReadOnlyList<PathReply> Paths, double? QueueSeconds);

/// <param name="Failures">Since the device was made.</param>
public sealed record PathReply(string Name, string Number, bool Usable, int Failures);

public sealed record ActiveVolumeReply(
    string Volume, bool ReadOnly, string Socket, long AllocatedBytes, long MaximumBytes, long HeldWrites, double LongestHoldSeconds, bool Exclusive = false);

/// <param name="Kind"><c>node</c> · <c>joining</c> · <c>left</c>: its node ended while it joined · <c>other</c>: another program, such as oVirt's.</param>
/// <param name="Tls"><c>only</c>: it answers other machines over TLS and in no other way · <c>yes</c>: over TLS, and everybody without · <c>no</c>: an older version, or a proxy stands before it.</param>
/// <param name="Reached">The asked host reaches it over the network; null when that is not known.</param>
public sealed record HostReply(
    int HostId, string Name, string State, ulong Generation, string? Url, string Role, double? SinceSeconds, string? Watchdog, string? Build,
    int Preference, bool Maintenance, string Kind = "node", bool? Reached = null, string? Tls = null);

/// <param name="ResumeBehavior">After a storage error, in oVirt's words: <c>auto_resume</c> (of a new guest unless said), <c>leave_paused</c> or <c>kill</c>.</param>
/// <param name="KillAfterSeconds">For <c>kill</c>: the longest it may have stood and still go on.</param>
/// <param name="Agent">Socket of its guest agent.</param>
/// <param name="Borrowed">The socket belongs to a manager: the node polls it and never stays connected. The first request decides.</param>
public sealed record WatchGuestRequest(
    string Qmp, string? Name, string? ResumeBehavior = null, double? KillAfterSeconds = null, string? Agent = null, bool Borrowed = false);

/// <param name="Why">Why it stands, or why nothing is done for it.</param>
/// <param name="StorageError">It stands because I/O on a disk of this pool failed.</param>
public sealed record GuestReply(
    string Name, string Qmp, string State, IReadOnlyList<GuestDiskReply> Disks, string? Why = null, bool StorageError = false, string? ResumeBehavior = null,
    double? KillAfterSeconds = null);

public sealed record GuestDiskReply(
    string Volume,
    string State,
    long AllocatedBytes,
    long? HighestWrittenBytes,
    long? ThresholdBytes,
    int Extends,
    double? LastLatencyMilliseconds,
    string? Why,
    IReadOnlyList<double> LatenciesMilliseconds,
    GrowthReply? Growth = null);

/// <summary>How a thin volume grows now, with the arithmetic. Sizes are bytes, rates bytes per second.</summary>
/// <param name="AwaitedBytes">factor × rate × latency.</param>
/// <param name="LastingBytes">rate × span.</param>
/// <param name="WatermarkBytes">Free space at which an extend is asked for: the largest of awaited, minimum and headroom.</param>
/// <param name="ChunkBytes">What one extend adds: the largest of minimum, lasting and awaited, in whole extents.</param>
/// <param name="Source">Who measured it.</param>
/// <param name="HeadroomBytes">What the guest would write in 15 s, as far as the pool can spare it.</param>
public sealed record GrowthReply(
    double BytesPerSecond, double LatencySeconds, int Factor, long AwaitedBytes, long MinimumWatermarkBytes, long WatermarkBytes,
    double SpanSeconds, long LastingBytes, long MinimumChunkBytes, long MaximumChunkBytes, long ChunkBytes, string Source,
    long HeadroomBytes = 0);

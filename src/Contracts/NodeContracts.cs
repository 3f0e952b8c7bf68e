namespace OvirtSpm.Contracts;

/// <summary>The status of a node. Durations are in seconds.</summary>
/// <param name="LeaseMarginSeconds">
/// The time until this host's lease deadline if no further renewal succeeds; 1e9 on local storage, which has no lease.
/// </param>
/// <param name="Watchdog">The watchdog in use, <c>none (unsafe)</c>, or a note that this kind of storage needs none.</param>
/// <param name="Space">The pool's space. Only the SPM reports it.</param>
/// <param name="Url">The address that this node advertises to other hosts.</param>
/// <param name="OwnHostOnly">The advertised address cannot be used from another host.</param>
/// <param name="LeaderSilentSeconds">
/// The time since this node last saw the SPM renew its lease; null if this node is the SPM, or there is none.
/// </param>
/// <param name="LeaderOutOfReach">The SPM is on another machine, and advertises an address that works only on that machine.</param>
/// <param name="Time">The current time on this host.</param>
/// <param name="Ranked">The warnings, each with its severity.</param>
/// <param name="Kind">
/// The storage kind: <c>block</c>, <c>file</c>, <c>btrfs</c> or <c>thin</c>. A local domain has a single node, which leads without a lease.
/// </param>
/// <param name="StaleWrites">The number of late metadata writes by a former SPM that this node has detected and repaired.</param>
/// <param name="DeposedHostId">Set while this node is the interim SPM: the former SPM, which may still write.</param>
/// <param name="LeaderMayBeDeposed">Another host is the SPM, and quick takeover would replace it within seconds.</param>
/// <param name="PendingUpgrades">The conversions from earlier releases that this node could not complete yet.</param>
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
    int? DeposedHostId = null,
    bool LeaderMayBeDeposed = false,
    IReadOnlyList<string>? PendingUpgrades = null)
{
    /// <summary>The time since the node began to start or to stop; null once it has joined, until it is told to stop.</summary>
    public double? RestartingSeconds { get; init; }

    /// <summary>The time since the node first acquired its host id; null until then.</summary>
    public double? JoinedSeconds { get; init; }

    /// <summary>The time for which this node has seen the SPM lease available.</summary>
    public double? VacantSeconds { get; init; }

    /// <summary>Why no host could replace an SPM on another host, with the remedy; null if one could.</summary>
    public string? WhyNoSuccessor { get; init; }

    /// <summary>The encryption of each block device of a domain on LUNs.</summary>
    public IReadOnlyList<EncryptionReply>? Encryption { get; init; }

    /// <summary>The version of a shared domain, which rises when all its hosts are upgraded. Null on local storage.</summary>
    public int? PoolVersion { get; init; }

    /// <summary>The health of the whole domain. Only <c>spm status --json</c> adds it.</summary>
    public HealthReply? Health { get; init; }

    internal bool RequiresTls { get; init; }

    internal bool LeaderRequiresTls { get; init; }

    /// <summary>The status with the addresses that <see cref="ShownAddress"/> describes.</summary>
    internal StatusReply ForUser() => this with
    {
        Url = Url is null ? null : ShownAddress.Of(Url, RequiresTls),
        LeaderUrl = LeaderUrl is null ? null : ShownAddress.Of(LeaderUrl, LeaderRequiresTls),
    };
}

/// <summary>The path that guest I/O takes to a LUN.</summary>
/// <param name="Activation">How the next volume will be activated: <c>dm</c> or <c>nbd</c>.</param>
/// <param name="Nbd">The I/O engine of the NBD server: <c>io_uring</c> or <c>threads</c>.</param>
/// <param name="WhyNotDm">Why device-mapper is not used, if the node chose the data path automatically.</param>
public sealed record DataPathReply(string Activation, string Nbd, string? WhyNotDm, string? WhyNotIoUring)
{
    public string Describe() => Activation == "dm"
        ? "mapped by the kernel"
        : $"NBD by {Nbd}{(WhyNotIoUring is null ? "" : $" ({WhyNotIoUring})")}{(WhyNotDm is null ? "" : $"; not mapped by the kernel, because {WhyNotDm}")}";
}

/// <param name="Level">
/// <c>bad</c>: guests are paused or soon will be · <c>care</c>: needs an operator's attention · <c>note</c>: informational.
/// </param>
public sealed record WarningReply(string Level, string Text)
{
    public const string Bad = "bad", Care = "care", Note = "note";

    /// <summary>The code of its problem in a <c>HealthReply</c>.</summary>
    public string? Code { get; init; }

    /// <summary>The guest that the warning is about.</summary>
    public string? Guest { get; init; }

    /// <summary>That guest's state, if it should run and is not known to.</summary>
    public string? State { get; init; }

    /// <summary>The other host that the warning is about.</summary>
    public int? HostId { get; init; }

    /// <summary>The UUIDs of the volumes that the warning is about.</summary>
    public IReadOnlyList<string>? Volumes { get; init; }

    /// <summary>What has led to the warning, without its subject. Warnings with the same cause are reported as one problem.</summary>
    public string? Cause { get; init; }

    /// <summary>Fills in a missing code and a missing list of volumes.</summary>
    public WarningReply OrCode(string code) => this with { Code = Code ?? code, Volumes = Volumes ?? [] };
}

/// <summary>A multipath device of the domain, as seen by this host.</summary>
/// <param name="QueueSeconds">
/// How long I/O is queued when no path is usable; null if there is no limit, or multipathd does not report one.
/// </param>
public sealed record MultipathReply(string Device, string Name, string Wwid, IReadOnlyList<PathReply> Paths, double? QueueSeconds);

/// <param name="Failures">How often the path has failed since the multipath device was created.</param>
public sealed record PathReply(string Name, string Number, bool Usable, int Failures)
{
    /// <summary>An NVMe path that is connected, but carries no I/O until the array fails over to it.</summary>
    public bool Standby { get; init; }

    public string Describe() => this switch
    {
        { Standby: true } => $"{Name} standby",
        { Usable: false } => $"{Name} failed",
        _ => Name,
    };
}

public sealed record ActiveVolumeReply(
    string Volume, bool ReadOnly, string Socket, long AllocatedBytes, long MaximumBytes, long HeldWrites, double LongestHoldSeconds, bool Exclusive = false);

/// <param name="Kind">
/// <c>node</c> · <c>joining</c> · <c>left</c>: its node exited while joining · <c>other</c>: another program, such as oVirt's VDSM.
/// </param>
/// <param name="Tls">
/// <c>only</c>: remote clients must use TLS · <c>yes</c>: TLS is available, but plain HTTP is also open to all · <c>no</c>: an earlier
/// release, or a node behind a proxy.
/// </param>
/// <param name="Reached">Whether the responding host can reach this host over the network; null if unknown.</param>
public sealed record HostReply(
    int HostId, string Name, string State, ulong Generation, string? Url, string Role, double? SinceSeconds, string? Watchdog, string? Build,
    int Preference, bool Maintenance, string Kind = "node", bool? Reached = null, string? Tls = null)
{
    internal bool MayAnswer() => this is { State: "live" or "unknown", Url.Length: > 0 };

    /// <summary>Only <c>spm host list</c> adds it, for a host with libvirt.</summary>
    public HostLoadReply? Load { get; init; }

    /// <summary>True if the pool has fenced its boot or found it off, and it does not answer; otherwise null.</summary>
    public bool? Fenced { get; init; }

    public VerdictReply? Verdict { get; init; }

    /// <summary>R59: this node has proof that it is off.</summary>
    internal bool IsOff { get; init; }

    /// <summary>It does not renew its host id, and this host has a fence agent for it.</summary>
    internal bool CanFence { get; init; }

    internal bool RequiresTls => Tls == "only";

    /// <summary>The host with the address that <see cref="ShownAddress"/> describes.</summary>
    internal HostReply ForUser(bool isBehindGateway = false) =>
        Url is null ? this : this with { Url = ShownAddress.Of(Url, RequiresTls || isBehindGateway) };
}

/// <param name="ResumeBehavior">
/// What to do after a storage error, as in oVirt: <c>auto_resume</c> (the default for a new guest), <c>leave_paused</c> or <c>kill</c>.
/// </param>
/// <param name="KillAfterSeconds">For <c>kill</c>: the longest pause after which the guest may still be resumed.</param>
/// <param name="Agent">The socket of the QEMU guest agent.</param>
/// <param name="Borrowed">
/// The socket belongs to a VM manager, so the node polls it and never stays connected. Later requests cannot change this.
/// </param>
public sealed record WatchGuestRequest(
    string Qmp, string? Name, string? ResumeBehavior = null, double? KillAfterSeconds = null, string? Agent = null, bool Borrowed = false);

/// <param name="Why">Why the guest is paused, or why the node takes no action for it.</param>
/// <param name="StorageError">The guest is paused because I/O on a disk of this pool failed.</param>
public sealed record GuestReply(
    string Name, string Qmp, string State, IReadOnlyList<GuestDiskReply> Disks, string? Why = null, bool StorageError = false, string? ResumeBehavior = null,
    double? KillAfterSeconds = null)
{
    /// <summary>The state of a guest whose QEMU the node does not reach, and the reason while libvirt starts it.</summary>
    public const string NotConnected = "not connected", Starting = "libvirt is starting the domain";
}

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

/// <summary>The current growth parameters of a thin volume, and their inputs. Sizes are in bytes, rates in bytes per second.</summary>
/// <param name="AwaitedBytes">
/// What the guest may write while it waits for an extend: factor × rate × latency, up to the maximum chunk.
/// </param>
/// <param name="LastingBytes">What the guest writes in the time that one extend should last: rate × span, up to the maximum chunk.</param>
/// <param name="WatermarkBytes">
/// The free space at which an extend is requested: the largest of <c>awaitedBytes</c>, the minimum and the headroom.
/// </param>
/// <param name="ChunkBytes">
/// The space that one extend adds: the largest of the two minimums, <c>lastingBytes</c> and <c>awaitedBytes</c>, in whole extents.
/// </param>
/// <param name="Source">How the rate and the latency were determined.</param>
/// <param name="HeadroomBytes">What the guest would write in 15 s, as far as the pool can spare it.</param>
public sealed record GrowthReply(
    double BytesPerSecond, double LatencySeconds, int Factor, long AwaitedBytes, long MinimumWatermarkBytes, long WatermarkBytes,
    double SpanSeconds, long LastingBytes, long MinimumChunkBytes, long MaximumChunkBytes, long ChunkBytes, string Source,
    long HeadroomBytes = 0);

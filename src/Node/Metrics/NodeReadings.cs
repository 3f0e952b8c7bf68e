namespace OvirtSpm.Node.Metrics;

/// <summary>A snapshot of a node's state, from which the gauges are read.</summary>
/// <param name="Role">Normally one of <see cref="NodeMetrics.Roles"/>. Any other value gets an additional series.</param>
/// <param name="Epoch">The version of the SPM lease this node last saw; 0 before it saw one.</param>
/// <param name="LeaseMarginSeconds">Time left until the deadline: negative once it has passed, null while no lease is held.</param>
/// <param name="FreeBytes">Unallocated bytes of the pool; null while unknown.</param>
/// <param name="Volumes">Volumes in the pool; null while unknown.</param>
/// <param name="HeldWrites">Guest writes now waiting past the end of their volume.</param>
/// <param name="WatchdogUnsafe">True without a watchdog: a write already queued may then land after the deadline.</param>
/// <param name="WatchdogArmed">A watchdog resets this host unless it is fed.</param>
/// <param name="SizeBytes">The total space available to volumes; null while unknown.</param>
/// <param name="ReserveBytes">The space that is reserved for running guests.</param>
/// <param name="SecondsToFull">
/// The time until the pool is full at the recent allocation rate; null while nothing is being allocated.
/// </param>
/// <param name="SpaceLevel">0 ample, 1 low, 2 soon full, 3 only the reserve left, 4 full.</param>
/// <param name="Devices">The domain's multipath devices.</param>
/// <param name="GuestsOnStorageError">Watched guests that are paused on a storage error.</param>
/// <param name="PeersReached">Other hosts that this one reaches over the network; null while that is not known.</param>
/// <param name="PeersUnreachable">Live hosts that this host cannot reach; null while unknown.</param>
/// <param name="IsInterim">This node is SPM, but a deposed one may still write.</param>
public sealed record NodeReadings(
    string Role,
    ulong Epoch,
    double? LeaseMarginSeconds,
    long? FreeBytes,
    long? Volumes,
    long HeldWrites,
    bool WatchdogUnsafe,
    bool WatchdogArmed = false,
    long? SizeBytes = null,
    long? ReserveBytes = null,
    double? SecondsToFull = null,
    int? SpaceLevel = null,
    IReadOnlyList<PathReading>? Devices = null,
    int GuestsOnStorageError = 0,
    int? PeersReached = null,
    int? PeersUnreachable = null,
    bool IsInterim = false)
{
    /// <summary>Watched guests that are paused for lack of space or on any I/O error.</summary>
    public int GuestsPaused { get; init; }

    /// <summary>The size of the LVM metadata text; null unless this node is the SPM of a domain on LUNs.</summary>
    public long? MetadataBytes { get; init; }

    public long? MetadataLimitBytes { get; init; }

    /// <summary>The total size of the volumes when fully grown; null while unknown.</summary>
    public long? ProvisionedBytes { get; init; }

    /// <summary>False while all volumes on a LUN fit at their maximum; null while unknown.</summary>
    public bool? CanFill { get; init; }

    /// <summary>The domain's W, which is 0 if it does without watchdogs; null on local storage.</summary>
    public double? WatchdogTimeoutSeconds { get; init; }
}

/// <summary>Paths to one device of the domain.</summary>
public sealed record PathReading(string Device, int Usable, int Failed)
{
    public static PathReading Of(MultipathReply device) =>
        new(device.Name, device.Paths.Count(path => path.Usable), device.Paths.Count(path => !path.Usable));
}

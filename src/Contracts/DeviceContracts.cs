namespace OvirtSpm.Contracts;

/// <summary>Adds a LUN to the domain. The request is idempotent.</summary>
/// <param name="Path">The path on the SPM's host. It must be a LUN with a WWID, or one of the node's configured devices.</param>
/// <param name="Force">Add the LUN even if a running host does not see it.</param>
public sealed record AddDeviceRequest(string Path, bool Force = false) : IVolumeGroupRequest<AddDeviceReply>;

/// <summary>The usable size of a LUN before and after a resize.</summary>
/// <param name="BeforeBytes">The total size of the LUN's extents before the resize.</param>
public sealed record ResizeDeviceReply(string Path, string PvUuid, long BeforeBytes, long Bytes);

/// <param name="Path">The LUN's path on the SPM's host.</param>
/// <param name="Added">False if the LUN already belonged to the domain.</param>
/// <param name="FreeBytes">The domain's free space on the LUNs that the SPM's host sees.</param>
public sealed record AddDeviceReply(string Path, string PvUuid, bool Added, long SizeBytes, long TotalBytes, long FreeBytes, uint Seqno)
{
    /// <summary>What is wrong with the encryption of the domain's LUNs, such as a plain LUN among encrypted ones; otherwise null.</summary>
    public IReadOnlyList<string>? Warnings { get; init; }
}

/// <summary>Discard the next batch of free extents, from this position on. Repeating a request is harmless.</summary>
/// <param name="Device">Index of a LUN in the domain.</param>
public sealed record TrimRequest(int Device = 0, long Extent = 0) : IVolumeGroupRequest<TrimReply>;

/// <param name="Bytes">The size of the batch.</param>
/// <param name="Next">The request for the next batch; null at the end of the domain.</param>
/// <param name="NotDiscarded">LUNs of the batch that do not support discard.</param>
public sealed record TrimReply(long Bytes, TrimRequest? Next, IReadOnlyList<string> NotDiscarded);

/// <summary>Use the new space of every LUN that has grown. Repeating it is harmless.</summary>
public sealed record ResizeDevicesRequest : IVolumeGroupRequest<IReadOnlyList<ResizeDeviceReply>>;

/// <summary>Stop allocating from a LUN, and move the next batch of its extents to the other LUNs.</summary>
/// <param name="Device">The LUN's path on the SPM's host, its path in <c>DomainReply</c>, or its PV UUID.</param>
/// <param name="Cancel">Cancel the drain, and make the LUN allocatable again.</param>
public sealed record DrainDeviceRequest(string Device, bool Cancel = false) : IVolumeGroupRequest<DrainDeviceReply>;

/// <param name="MovedBytes">The bytes moved by this batch; 0 when nothing more can be moved.</param>
/// <param name="LeftBytes">The space that volumes still occupy on the LUN.</param>
/// <param name="Blocked">When nothing was moved: the volumes that remain.</param>
public sealed record DrainDeviceReply(string Path, long MovedBytes, long LeftBytes, IReadOnlyList<BlockedVolume> Blocked);

/// <param name="IsWritten">A host has the volume active for writing; a snapshot makes it movable.</param>
public sealed record BlockedVolume(string Volume, string Reason, bool IsWritten = false);

/// <summary>Remove an empty LUN from the domain.</summary>
/// <param name="Device">The LUN's path on the SPM's host, its path in <c>DomainReply</c>, or its PV UUID.</param>
public sealed record RemoveDeviceRequest(string Device) : IVolumeGroupRequest<RemoveDeviceReply>;

/// <param name="IsErased">The LUN's LVM label was erased; false if the SPM's host could not write to the LUN.</param>
public sealed record RemoveDeviceReply(string Path, string PvUuid, bool IsErased, long TotalBytes, long FreeBytes);

/// <summary>The SPM asks a host to reread the metadata and the sizes of its LUNs, and to report what it sees.</summary>
/// <param name="Candidate">The PV UUID of a LUN that is about to be added.</param>
/// <param name="Hint">Where to look for that LUN, besides the configured devices.</param>
public sealed record DeviceViewRequest(string? Candidate = null, string? Hint = null) : IVolumeGroupRequest<DeviceViewReply>
{
    /// <summary>R51: instead of reporting its LUNs, the host stops mapping the end of this read-only volume.</summary>
    public VolumeLimit? Shorten { get; init; }

    bool IPoolRequest.OnlyReads => true;
}

/// <summary>The size to which a volume is about to be reduced.</summary>
public sealed record VolumeLimit(Guid Volume, long Bytes);

/// <param name="Generation">The generation of the host id; 0 while the host does not hold it.</param>
/// <param name="Stale">Why the host may still use extents that were moved; null when it does not.</param>
public sealed record DeviceViewReply(string Domain, int HostId, ulong Generation, IReadOnlyList<SeenDevice> Devices, string? Stale = null)
{
    /// <summary>The result of <see cref="DeviceViewRequest.Shorten"/>.</summary>
    public bool? IsShortened { get; init; }
}

/// <param name="Bytes">The size of the LUN; 0 if the host does not see it.</param>
public sealed record SeenDevice(string PvUuid, long Bytes, string Problem = "")
{
    /// <summary>The host has no usable path to the LUN, or cannot read it.</summary>
    public bool? IsFailing { get; init; }
}

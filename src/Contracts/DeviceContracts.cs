namespace OvirtSpm.Contracts;

/// <summary>Ask for one more device in the domain. Asking twice adds it once.</summary>
/// <param name="Path">On the SPM's host, and either a LUN with a WWID or one of the node's configured devices.</param>
/// <param name="Force">Even if a running host does not see it.</param>
public sealed record AddDeviceRequest(string Path, bool Force = false) : IVolumeGroupRequest<AddDeviceReply>;

/// <summary>What the domain has of one of its devices.</summary>
/// <param name="BeforeBytes">In extents, as <paramref name="Bytes"/>.</param>
public sealed record ResizeDeviceReply(string Path, string PvUuid, long BeforeBytes, long Bytes);

/// <param name="Path">Where the SPM's host sees it.</param>
/// <param name="Added">False: it was one of the domain's devices already.</param>
/// <param name="FreeBytes">Of the whole domain, as far as the SPM's host sees it.</param>
public sealed record AddDeviceReply(string Path, string PvUuid, bool Added, long SizeBytes, long TotalBytes, long FreeBytes, uint Seqno);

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
/// <param name="Device">Its path on the SPM's host, its path in <c>DomainReply</c>, or its PV UUID.</param>
/// <param name="Cancel">Allocate from it again instead.</param>
public sealed record DrainDeviceRequest(string Device, bool Cancel = false) : IVolumeGroupRequest<DrainDeviceReply>;

/// <param name="MovedBytes">0 when nothing more can be moved.</param>
/// <param name="LeftBytes">What volumes still use of the LUN.</param>
/// <param name="Blocked">When nothing was moved: the volumes that remain.</param>
public sealed record DrainDeviceReply(string Path, long MovedBytes, long LeftBytes, IReadOnlyList<BlockedVolume> Blocked);

/// <param name="IsWritten">A host has it active for writing; a snapshot makes it movable.</param>
public sealed record BlockedVolume(string Volume, string Reason, bool IsWritten = false);

/// <summary>Remove an empty LUN from the domain.</summary>
/// <param name="Device">As in <c>DrainDeviceRequest</c>.</param>
public sealed record RemoveDeviceRequest(string Device) : IVolumeGroupRequest<RemoveDeviceReply>;

/// <param name="IsErased">Its LVM label was erased; false if the SPM's host could not write to it.</param>
public sealed record RemoveDeviceReply(string Path, string PvUuid, bool IsErased, long TotalBytes, long FreeBytes);

/// <summary>The SPM asks a host to reread the metadata and the sizes of its LUNs, and to report what it sees.</summary>
/// <param name="Candidate">The PV UUID of a LUN that is about to be added.</param>
/// <param name="Hint">Where to look for that LUN, besides the configured devices.</param>
public sealed record DeviceViewRequest(string? Candidate = null, string? Hint = null) : IVolumeGroupRequest<DeviceViewReply>
{
    bool IPoolRequest.OnlyReads => true;
}

/// <param name="Generation">Of the host id; 0 while the host does not hold it.</param>
/// <param name="Stale">Why the host may still use extents that were moved; null when it does not.</param>
public sealed record DeviceViewReply(string Domain, int HostId, ulong Generation, IReadOnlyList<SeenDevice> Devices, string? Stale = null);

/// <param name="Bytes">0 when the host does not see it.</param>
public sealed record SeenDevice(string PvUuid, long Bytes, string Problem = "");

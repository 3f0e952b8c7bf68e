namespace OvirtSpm.Contracts;

/// <summary>Ask for one more device in the domain. Asking twice adds it once.</summary>
/// <param name="Path">On the SPM's host, and one of those it was given.</param>
public sealed record AddDeviceRequest(string Path) : IVolumeGroupRequest<AddDeviceReply>;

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

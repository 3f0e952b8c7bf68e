namespace OvirtSpm.Contracts;

/// <summary>Lists the named leases.</summary>
public sealed record ListLeasesRequest : IVolumeGroupRequest<IReadOnlyList<LeaseReply>>
{
    bool IPoolRequest.OnlyReads => true;
}

/// <summary>Creates a named lease.</summary>
/// <param name="Request">The request id. A retry with the same id succeeds even if the first reply was lost.</param>
public sealed record CreateLeaseRequest(string Name, string? Request = null) : IVolumeGroupRequest<LeaseReply>;

/// <summary>Deletes a free named lease, and returns its last state.</summary>
public sealed record DeleteLeaseRequest(string Name) : IVolumeGroupRequest<LeaseReply>;

/// <summary>Rebuilds the index of named leases from the leases on the storage.</summary>
public sealed record RebuildLeasesRequest : IVolumeGroupRequest<RebuildLeasesReply>;

/// <summary>Reads from the storage which host ids are in use and which host holds the SPM lease.</summary>
public sealed record ShowLeasesRequest : IVolumeGroupRequest<HeldLeasesReply>
{
    bool IPoolRequest.OnlyReads => true;
}

/// <summary>The on-disk state of a named lease.</summary>
/// <param name="OffsetBytes">The lease's offset in the <c>xleases</c> volume.</param>
/// <param name="State"><c>free</c>, <c>held</c> (also by a host that may be dead), <c>shared</c>, <c>updating</c> or <c>damaged</c>.</param>
/// <param name="OwnerId">Host id of the holder; null when free.</param>
/// <param name="OwnerName">The holder's name, from its host record or its host id sector.</param>
/// <param name="Version">The lease version, which increases with every change of owner; 0 if the lease was never held.</param>
public sealed record LeaseReply(
    string Name, long OffsetBytes, string State, int? OwnerId, ulong? Generation, string? OwnerName, ulong? Version, string? Problem);

/// <summary>The result of rebuilding the index of named leases.</summary>
/// <param name="Names">The leases that can be found by name.</param>
/// <param name="Unnamed">One message for each lease that exists but cannot be found by name.</param>
public sealed record RebuildLeasesReply(IReadOnlyList<string> Names, IReadOnlyList<string> Unnamed);

/// <summary>The host id leases and the SPM lease.</summary>
/// <param name="Hosts">Host ids that were ever used, and damaged ones.</param>
/// <param name="Error">Why the SPM lease cannot be read; null when it can.</param>
/// <param name="Owner">Host id of the SPM, or of the last one while <paramref name="Timestamp"/> is 0.</param>
/// <param name="Version">The epoch.</param>
public sealed record HeldLeasesReply(
    string Lockspace, IReadOnlyList<HostLeaseReply> Hosts, string Resource, string? Error, ulong? Owner, ulong? Generation, ulong? Version,
    ulong? Timestamp)
{
    /// <summary>True if the node is reading the files of a directory domain, and none of those reads is stuck.</summary>
    public bool? IsReading { get; init; }
}

/// <param name="OffsetBytes">The offset of the host id's sector in the <c>ids</c> volume.</param>
/// <param name="Error">What is wrong with the sector; null when it can be read.</param>
/// <param name="Timestamp">The timestamp of the last renewal; 0 if the host id was released.</param>
public sealed record HostLeaseReply(
    int HostId, string? Error, string? Name, ulong? Generation, ulong? Timestamp, int? IoTimeoutSeconds, long OffsetBytes);

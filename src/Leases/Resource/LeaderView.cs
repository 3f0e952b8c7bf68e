using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Leases.Resource;

/// <summary>A resource's owner and lease version, as read without a ballot.</summary>
/// <param name="Error">Unless this is <see cref="RecordError.None"/>, the other fields are meaningless.</param>
/// <param name="IoError">The I/O error, or null.</param>
/// <param name="OwnerId">Last owner, 0 when there never was one.</param>
/// <param name="IsFree">
/// Whether the leader record or the owner's vote marks the lease as released. A dead owner's lease is not free.
/// </param>
/// <param name="Request">
/// A pending request that the owner release the lease. Null if there is none, or the lease has reached the requested version.
/// </param>
public sealed record LeaderView(
    RecordError Error, string? IoError, int OwnerId, ulong Generation, ulong LeaseVersion, bool IsFree, RequestRecord? Request)
{
    public bool IsReadable => Error == RecordError.None && IoError is null;
}

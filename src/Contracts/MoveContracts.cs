namespace OvirtSpm.Contracts;

/// <summary>Moves a volume between domains. The request is sent to the SPM of the destination.</summary>
/// <param name="From">The address of a node of the source pool. The destination's SPM must be able to reach it.</param>
/// <param name="Volume">The volume's UUID, unique UUID prefix or alias in the source pool. Its backing chain moves with it.</param>
/// <param name="Request">The request id, which must stay the same on every retry; optional.</param>
/// <param name="Token">An access token for the source pool.</param>
public record ArrivalRequest(string From, string Volume, string? Request = null, string? Token = null)
    : IPoolRequest<VolumeReply>, ITaskRequest
{
    string ITaskRequest.Kind => this is ReplicaRequest ? "copy" : "move";

    bool ITaskRequest.IsLong => true;

    string? ITaskRequest.WhyNotCancelled => null;

    ITaskRequest ITaskRequest.WithId(string id) => this with { Request = id };
}

/// <summary>Copies a template, or snapshots for a live move, under the same UUIDs. The source keeps them.</summary>
public sealed record ReplicaRequest(string From, string Volume, string? Request = null, string? Token = null)
    : ArrivalRequest(From, Volume, Request, Token);

/// <summary>
/// Starts a move on the SPM of the source domain. The volume stays unchanged and readable until the transfer is finished, and is then
/// removed.
/// </summary>
/// <param name="From">The UUID of the source domain, in case the address has passed to another pool.</param>
/// <param name="Request">R24: the request id. Each departure needs a new one.</param>
/// <param name="Stays">The volume is only read, and stays in its domain.</param>
public sealed record DepartureRequest(string Volume, Guid From, string Request, bool Stays = false);

/// <param name="Domain">
/// The responding SPM's domain. Callers check it, because an unrelated JSON response would otherwise parse as "no such volume".
/// </param>
/// <param name="Transfer">
/// The transfer id; null if the volume does not exist. The SPM checks its fence before it reports that, so the caller can rely on it.
/// </param>
/// <param name="Volumes">The volumes of the chain, leaf first.</param>
/// <param name="Stays">Confirms that finishing the transfer removes nothing.</param>
/// <param name="Template">The template below the last volume.</param>
public sealed record DepartureReply(
    Guid Domain, string? Transfer, long ExtentBytes, IReadOnlyList<DepartingVolumeReply> Volumes, bool Stays = false,
    Guid? Template = null);

/// <param name="Slot">The volume's metadata, in the on-disk format of a slot.</param>
/// <param name="Data">The ranges of a sparse raw file that are not holes, in ascending order; null if they are unknown.</param>
public sealed record DepartingVolumeReply(Guid Volume, long AllocatedBytes, byte[] Slot, IReadOnlyList<RangeReply>? Data = null);

/// <summary>Points the libvirt domains of a host to a disk that has moved into this storage domain.</summary>
/// <param name="Guest">UUID of the libvirt domain that is running on the disk after a live move.</param>
public sealed record MovedDiskRequest(string Disk, Guid? Guest = null, string? GuestName = null);

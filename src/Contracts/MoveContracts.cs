namespace OvirtSpm.Contracts;

/// <summary>Asks the SPM of the domain that a volume goes to.</summary>
/// <param name="From">A node of the pool that it leaves, as the SPM that is asked reaches it.</param>
/// <param name="Volume">Uuid, unique prefix of it, or alias, as it is there; all below it goes along.</param>
/// <param name="Request">As in <see cref="CreateVolumeRequest"/>.</param>
/// <param name="Token">With which the pool that it leaves may be asked.</param>
public record ArrivalRequest(string From, string Volume, string? Request = null, string? Token = null)
    : IPoolRequest<VolumeReply>, ITaskRequest
{
    string ITaskRequest.Kind => this is ReplicaRequest ? "copy" : "move";

    bool ITaskRequest.IsLong => true;

    string? ITaskRequest.WhyNotCancelled => null;

    ITaskRequest ITaskRequest.WithId(string id) => this with { Request = id };
}

/// <summary>Copies a template, or snapshots for a live move, under the same UUIDs. The source keeps them.</summary>
/// <remarks>It has a route of its own, because an earlier release would ignore a new field and move the volume.</remarks>
public sealed record ReplicaRequest(string From, string Volume, string? Request = null, string? Token = null)
    : ArrivalRequest(From, Volume, Request, Token);

/// <summary>Asks the SPM of the domain that a volume leaves: it is kept as it is and can be read until the transfer is finished, and is then removed.</summary>
/// <param name="From">The domain that is meant: an address may be another pool's by now.</param>
/// <param name="Request">R24: the id of this departure, a new one for each.</param>
/// <param name="Stays">The volume is only read, and stays in its domain.</param>
public sealed record DepartureRequest(string Volume, Guid From, string Request, bool Stays = false);

/// <param name="Domain">Whose SPM says so: an answer that is none of ours would read as "not there".</param>
/// <param name="Transfer">Null, with nothing else: the SPM has no such volume. Said under its fence: whoever hears it may take its copy for the only one.</param>
/// <param name="Volumes">Leaf first.</param>
/// <param name="Stays">Confirms that finishing the transfer removes nothing.</param>
/// <param name="Template">The template below the last volume.</param>
public sealed record DepartureReply(
    Guid Domain, string? Transfer, long ExtentBytes, IReadOnlyList<DepartingVolumeReply> Volumes, bool Stays = false,
    Guid? Template = null);

/// <param name="Slot">What is said of it, as it lies in its slot.</param>
public sealed record DepartingVolumeReply(Guid Volume, long AllocatedBytes, byte[] Slot);

/// <summary>Points the libvirt domains of a host to a disk that has moved into this storage domain.</summary>
/// <param name="Guest">UUID of the libvirt domain that is running on the disk after a live move.</param>
public sealed record MovedDiskRequest(string Disk, Guid? Guest = null, string? GuestName = null);

using System.Text.Json.Serialization;

namespace OvirtSpm.Contracts;

/// <summary>A disk or a template, with its snapshots.</summary>
/// <param name="Volume">The top volume. It changes with snapshots and merges, while the image stays.</param>
/// <param name="Guests">The running guests that use the disk.</param>
/// <param name="Hosts">The hosts on which the disk is active.</param>
/// <param name="UsedBytes">The space of the disk and its snapshots, excluding its template.</param>
/// <param name="Snapshots">The snapshots, newest first.</param>
public sealed record DiskInfoReply(
    string Name, string Volume, string Image, string State, IReadOnlyList<string> Guests, IReadOnlyList<string> Hosts, long SizeBytes,
    long UsedBytes, IReadOnlyList<string> Problems, IReadOnlyList<DiskSnapshotReply> Snapshots, string Format, bool Protected)
{
    /// <summary>As in a volume: what oVirt stores in it, unless it is a data disk.</summary>
    public string? Content { get; init; }

    /// <summary>The libvirt guests whose definitions name the disk. Lists of disks omit this.</summary>
    public IReadOnlyList<DefinedGuestReply>? DefinedIn { get; init; }

    /// <summary>The hosts whose guests are unknown, because their nodes did not answer.</summary>
    public IReadOnlyList<string>? UncheckedHosts { get; init; }
}

public sealed record DiskSnapshotReply(string Name, string Volume, string State, long SizeBytes, long UsedBytes)
{
    /// <inheritdoc cref="VolumeReply.Part"/>
    public string? Part { get; init; }
}

/// <param name="Host">The host whose libvirt has the guest; for a guest that is only registered, the host that ran it last.</param>
public sealed record DefinedGuestReply(string Guest, string Host)
{
    public const string Registered = "registered";

    /// <summary><c>defined</c>, <c>running</c>, <c>saved</c>, or <c>registered</c> if no libvirt has the guest.</summary>
    public string? State { get; init; }

    /// <summary>The host on which the guest is saved, by its record. That host's own answer may be newer.</summary>
    public string? SavedOn { get; init; }

    /// <summary>Whether the host has the state of the guest's TPM; null if its libvirt does not give the guest a TPM.</summary>
    public bool? HasTpm { get; init; }

    /// <summary>The UUIDs of the disk's snapshots that the guest has as drives of their own; null for none.</summary>
    public IReadOnlyList<string>? Snapshots { get; init; }

    /// <summary>Set if the guest has a VM generation id, which should change when one of its disks goes back in time.</summary>
    public bool? HasGenerationId { get; init; }
}

/// <summary>An operation that any node accepts, whether the disks are in use or not.</summary>
public abstract record DiskRequest : IRoutedRequest
{
    /// <summary>The disk's name, or the UUID of its image or top volume.</summary>
    [JsonIgnore]
    public string Disk { get; set; } = "";

    /// <summary>R24: the request id, which must stay the same on every retry; optional.</summary>
    public string? Request { get; init; }

    /// <summary>A gateway has chosen the domain, because the caller named none.</summary>
    internal bool IsDomainImplied { get; init; }

    /// <summary>Fires when the caller has closed its connection, or the node stops.</summary>
    internal CancellationToken Abandoned { get; init; }
}

/// <summary>Creates a disk under a name that no other disk of the domain has.</summary>
/// <param name="SizeBytes">The virtual size; 0 for that of the template.</param>
/// <param name="Format"><c>cow</c> (thin) or <c>raw</c>.</param>
/// <param name="Template">The disk starts with the content of this template, and stores only its changes.</param>
public sealed record CreateDiskRequest(string Name, long SizeBytes = 0, string Format = "cow", string? Template = null) : DiskRequest;

/// <summary>Creates an independent copy. A running disk is copied from a temporary snapshot.</summary>
/// <param name="Snapshot">Copy this snapshot instead of the present content.</param>
public sealed record CloneDiskRequest(string Name, string? Snapshot = null) : DiskRequest;

/// <param name="SizeBytes">The new virtual size, which cannot be less than the present one.</param>
/// <param name="FromBytes">
/// The size that an increment was added to. If QEMU has grown the disk and the pool has not noticed yet, the increment is added to that.
/// </param>
public sealed record ResizeDiskRequest(long SizeBytes, long? FromBytes = null) : DiskRequest;

/// <param name="Quiesce">Freeze a running guest's file systems through its agent: <c>off</c>, <c>try</c> or <c>must</c>.</param>
/// <param name="With">Additional disks. Either all disks get the snapshot, or none does.</param>
public sealed record SnapshotDiskRequest(string Name, string Quiesce = "try", IReadOnlyList<string>? With = null) : DiskRequest;

/// <param name="DropInternalSnapshots">Confirms the loss of the internal (qcow2) snapshots of the removed volume.</param>
public sealed record DeleteSnapshotRequest(string Snapshot, bool Pull = false, long BytesPerSecond = 0, bool? DropInternalSnapshots = null)
    : DiskRequest;

/// <summary>Reverts a disk that is not in use. Later writes and newer snapshots are lost.</summary>
/// <param name="DropInternalSnapshots">Confirms the loss of the internal (qcow2) snapshots of the newer volumes.</param>
public sealed record RevertDiskRequest(string Snapshot, bool? DropInternalSnapshots = null) : DiskRequest;

/// <param name="BytesPerSecond">The bandwidth limit while a guest runs; 0 for none.</param>
/// <param name="DropInternalSnapshots">Confirms the loss of the internal (qcow2) snapshots of the top volume.</param>
public sealed record CompactDiskRequest(long BytesPerSecond = 0, bool? DropInternalSnapshots = null) : DiskRequest;

/// <param name="To">The name of another domain of the host that receives the request.</param>
/// <param name="BytesPerSecond">The bandwidth limit while a guest runs; 0 for none.</param>
/// <param name="DropInternalSnapshots">Confirms the loss of the internal (qcow2) snapshots of a running guest's top volume.</param>
public sealed record MoveDiskRequest(string To, long BytesPerSecond = 0, bool? DropInternalSnapshots = null) : DiskRequest;

public sealed record ProtectDiskRequest(bool On) : DiskRequest;

public sealed record DeleteDiskRequest(bool Wipe = false, bool Discard = false) : DiskRequest;

/// <summary>Closes the domain, and moves its disks and templates to other domains.</summary>
/// <param name="To">The names of the destination domains; by default all others of the host that receives the request.</param>
/// <param name="BytesPerSecond">The bandwidth limit for running guests; 0 for none.</param>
/// <param name="DropInternalSnapshots">Confirms the loss of the internal (qcow2) snapshots of running guests' top volumes.</param>
public sealed record DrainDomainRequest(IReadOnlyList<string>? To = null, long BytesPerSecond = 0, bool? DropInternalSnapshots = null)
    : DiskRequest;

/// <summary>Moves all data off a LUN, including that of running guests.</summary>
/// <param name="Device">The LUN's path on the SPM's host, or its PV UUID.</param>
public sealed record DrainLunRequest(string Device) : DiskRequest;

/// <summary>Details of a task with several steps.</summary>
/// <param name="Notes">Remarks and warnings, oldest first.</param>
/// <param name="Waits">What the task is waiting for.</param>
/// <param name="Moves">For a domain's drain: the disks that it has handled.</param>
/// <param name="Left">For a domain's drain that has tried every disk: the number of volumes that remain.</param>
/// <param name="Lun">The result of a LUN's drain.</param>
/// <param name="BeforeBytes">For a compaction: the space that the disk occupied before.</param>
public sealed record DiskTaskDetails(
    IReadOnlyList<string> Notes, string? Waits = null, IReadOnlyList<DrainedDisk>? Moves = null, int? Left = null,
    DrainDeviceReply? Lun = null, long? BeforeBytes = null)
{
    /// <summary>The ids of the tasks that it has run as its steps. A move or a drain lists none.</summary>
    public IReadOnlyList<string>? Steps { get; init; }

    /// <summary>For an operation on a whole guest: whether it has changed anything.</summary>
    public bool? Changed { get; init; }

    /// <summary>For an operation on a whole guest: that guest, or its first clone.</summary>
    public DefinitionReply? Guest { get; init; }

    /// <summary>For the cloning of a guest: the copies that are complete.</summary>
    public IReadOnlyList<CloneReply>? Clones { get; init; }

    /// <summary>For a migration: the host that runs the guest now.</summary>
    public string? Host { get; init; }

    /// <summary>For the evacuation of a host, or the return of its guests.</summary>
    public EvacuationReply? Evacuation { get; init; }

    /// <summary>For the snapshot of a running guest: how it was paused and frozen.</summary>
    public GuestProgress? Instant { get; init; }
}

/// <param name="Error">Why the disk has not moved; null if it has.</param>
public sealed record DrainedDisk(string Volume, string? Alias, string To, string? Error);

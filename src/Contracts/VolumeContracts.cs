using System.Text.Json.Serialization;

namespace OvirtSpm.Contracts;

/// <summary>One volume as people and programs see it. Sizes are bytes.</summary>
/// <param name="Growth">Only from a node that has it active and watches its guest.</param>
/// <param name="Namesakes">Other volumes with the same alias; only in the answer to what gave it this name.</param>
/// <param name="OwnBytes">What is free without it, where volumes share blocks and it is known.</param>
/// <param name="From">Of a template that was, or will be, copied from elsewhere.</param>
/// <param name="Resets">Each activation begins with its template.</param>
/// <param name="Linked">It reads from its template's address what it has not itself; 'spm volume collapse' ends that.</param>
/// <param name="Flat">See <see cref="CreateVolumeRequest.Flat"/>; null for other volumes.</param>
public sealed record VolumeReply(
    string Volume,
    string Image,
    string? Parent,
    string Role,
    string? Alias,
    string Format,
    string Allocation,
    long VirtualSizeBytes,
    long AllocatedBytes,
    long MaximumBytes,
    int? Slot,
    string State,
    IReadOnlyList<string> ActiveOn,
    IReadOnlyList<string> Problems,
    string? Description = null,
    string? Legality = null,
    int? Generation = null,
    GrowthReply? Growth = null,
    IReadOnlyList<string>? Namesakes = null,
    long? OwnBytes = null,
    TemplateOriginReply? From = null,
    bool? Resets = null,
    bool? Linked = null,
    bool? Flat = null)
{
    /// <summary>Set for a temporary volume of a guest task, such as a backup.</summary>
    public bool? Scratch { get; init; }

    /// <summary>Set for a snapshot that no volume is based on, which would otherwise look like a disk.</summary>
    public bool? Snapshot { get; init; }

    /// <summary>The answer to a merge that was done before: nothing is left of this volume, and its parent has it all.</summary>
    public static VolumeReply Merged(string volume) => new(volume, Image: "", Parent: null, Role: "", Alias: null, "cow", "sparse",
        VirtualSizeBytes: 0, AllocatedBytes: 0, MaximumBytes: 0, Slot: null, "merged", ActiveOn: [], Problems: []);
}

public sealed record ListVolumesRequest : IPoolRequest<IReadOnlyList<VolumeReply>>
{
    bool IPoolRequest.OnlyReads => true;
}

/// <param name="Volume">Uuid, unique prefix of one, or alias; so it is in every request about a volume that is there.</param>
public sealed record GetVolumeRequest(string Volume) : IPoolRequest<VolumeReply>
{
    bool IPoolRequest.OnlyReads => true;
}

/// <summary>Ask whether a guest of the host that answers could open a volume, with all below it.</summary>
public sealed record CheckVolumeRequest(string Volume) : IPoolRequest<CheckReport>
{
    bool IPoolRequest.OnlyReads => true;
}

/// <summary>Corrects a volume's record after QEMU has resized its image or changed its internal snapshots.</summary>
/// <param name="PlannedBytes">A virtual size that QEMU is about to set. The request fails if a resize to it would be refused.</param>
public sealed record RefreshVolumeRequest(long? PlannedBytes = null) : IPoolRequest<VolumeReply>
{
    public string Volume { get; init; } = "";
}

/// <summary>Ask for a volume. The caller chooses the uuid, so that asking twice makes one volume.</summary>
/// <param name="VirtualSizeBytes">What the guest will see; 1 byte to 8192 GiB, rounded up to 4 KiB.</param>
/// <param name="Format"><c>cow</c> (thin qcow2) or <c>raw</c> (preallocated).</param>
/// <param name="NoZero">Raw only: do not zero the extents first; whatever they held before becomes readable.</param>
/// <param name="Request">R24: the id of this request, the same whenever it is sent again; null for a caller that counts none.</param>
/// <param name="Parent">Cow only: begin as what this volume reads as, and keep only what differs. A volume that is no template becomes
/// read-only by it; with a size of 0 the parent's is taken.</param>
/// <param name="Source">Begin with a copy of what this volume reads as, its whole chain; with a size of 0 its own is taken.</param>
/// <param name="Preallocate">Take all of its space now. Raw volumes of a LUN always do.</param>
/// <param name="Adopt">Domains on files only: a file on the SPM's host that becomes the volume as it is, and is no more where it was.</param>
/// <param name="Now">Domains of thin volumes only: do not wait until the template, <paramref name="Parent"/>, was fetched.</param>
/// <param name="Unique">Refuse the creation if another volume has this alias.</param>
/// <param name="Flat">Never part of a chain: its manager keeps snapshots inside the image, and the volume grows to hold them.</param>
/// <param name="Replaces">For an upload to a shared domain: an inactive disk whose image and name the volume takes over once it is
/// complete. The disk's former top stays as a snapshot.</param>
public sealed record CreateVolumeRequest(
    string Volume, string? Image, long VirtualSizeBytes, string Format, string? Alias, bool NoZero = false, string? Request = null, string? Parent = null,
    string? Source = null, bool Preallocate = false, string? Adopt = null, bool Now = false, bool Unique = false, bool Flat = false,
    string? Replaces = null)
    : IPoolRequest<VolumeReply>, ITaskRequest
{
    /// <inheritdoc cref="LiveStep.Devices"/>
    internal IReadOnlyList<string>? Devices { get; init; }

    string ITaskRequest.Kind => Source is null ? "create" : "copy";

    /// <summary>All space of a volume may have to be zeroed.</summary>
    bool ITaskRequest.IsLong => Source is not null || Preallocate;

    string? ITaskRequest.WhyNotCancelled => null;

    ITaskRequest ITaskRequest.WithId(string id) => this with { Request = id };
}

/// <summary>Ask that a volume be at least this large. Absolute, so that asking twice extends once.</summary>
/// <param name="SizeBytes">Cow: the allocation. Raw: capacity and allocation.</param>
/// <param name="HostId">The host that has the volume active and asks for itself; null when a person asks.</param>
/// <param name="Epoch">The highest epoch the asking host has seen; a leader below it is no leader.</param>
/// <param name="Request">As in <see cref="CreateVolumeRequest"/>.</param>
/// <param name="ByPerson">A person asks through that host: unlike a running guest's, such a request leaves part of the reserve.</param>
/// <param name="Devices">Uuids of the physical volumes that the asking host sees: it is given extents of these only. Null: of all.</param>
public sealed record ExtendVolumeRequest(
    long SizeBytes, int? HostId, ulong? Generation, ulong? Epoch, string? Request = null, IReadOnlyList<string>? Devices = null, bool ByPerson = false)
    : IPoolRequest<ExtendVolumeReply>
{
    public string Volume { get; init; } = "";
}

/// <summary>The answer that a host loads without reading metadata (R12).</summary>
/// <param name="Segments">All segments of the volume in order.</param>
/// <param name="SpareBytes">What the pool can allocate below its warning level; it limits headroom. Null from an earlier release.</param>
public sealed record ExtendVolumeReply(
    string Volume, long AllocatedBytes, long MaximumBytes, ulong Epoch, uint Seqno, IReadOnlyList<SegmentReply> Segments,
    long? SpareBytes = null);

/// <summary>A run of extents: where on which physical volume, bytes.</summary>
public sealed record SegmentReply(string PvUuid, long PvOffsetBytes, long LengthBytes);

/// <summary>Ask for a change of a volume that no guest uses. Asking twice changes once.</summary>
[JsonPolymorphic(TypeDiscriminatorPropertyName = "change")]
[JsonDerivedType(typeof(Reduce), "reduce")]
[JsonDerivedType(typeof(Resize), "resize")]
[JsonDerivedType(typeof(Share), "share")]
[JsonDerivedType(typeof(Describe), "describe")]
[JsonDerivedType(typeof(Merge), "merge")]
[JsonDerivedType(typeof(Collapse), "collapse")]
[JsonDerivedType(typeof(Set), "set")]
[JsonDerivedType(typeof(Freeze), "snapshot")]
[JsonDerivedType(typeof(Revert), "revert")]
[JsonDerivedType(typeof(Squash), "delete-snapshot")]
[JsonDerivedType(typeof(Pull), "pull-snapshot")]
public abstract record VolumeChange : IPoolRequest<VolumeReply>, ITaskRequest
{
    public string Volume { get; init; } = "";

    /// <summary>R24: the id of this request, the same whenever it is sent again; null for a caller that counts none.</summary>
    public string? Request { get; init; }

    /// <summary>The guarded-operation rule, as oVirt has it: refused unless the volume has this generation, and raised when it is done. Null: whatever it has.</summary>
    public int? ExpectedGeneration { get; init; }

    /// <summary>What the volume holds goes into what is below it: that takes as long as the data do, so it is a task, and the volume is gone afterwards.</summary>
    [JsonIgnore]
    public bool IsMerge => this is Merge or Collapse or Squash;

    /// <summary>The released name of a type, which task kinds, events and OpenAPI schemas use.</summary>
    public static string ReleasedName(Type change) =>
        change == typeof(Freeze) ? "Freeze"
        : change == typeof(Squash) ? "Squash"
        : change == typeof(Share) ? "Share"
        : change == typeof(Describe) ? "Describe"
        : change.Name;

    /// <summary>The name of the operation in events and messages.</summary>
    public string OperationName() => ReleasedName(GetType()).ToLowerInvariant();

    string ITaskRequest.Kind => this switch { Squash or Pull => "merge", Freeze => "snapshot", _ => OperationName() };

    bool ITaskRequest.IsLong => IsMerge || this is Pull;

    string? ITaskRequest.WhyNotCancelled =>
        $"a {((ITaskRequest)this).Kind} cannot be cancelled: a partly changed volume would be unreadable. It runs to completion, "
            + "under the next SPM if necessary.";

    ITaskRequest ITaskRequest.WithId(string id) => this with { Request = id };

    /// <summary>Give back the space behind the last used cluster of a cow volume.</summary>
    public sealed record Reduce : VolumeChange;

    /// <summary>Make the disk of a cow volume larger.</summary>
    public sealed record Resize(long VirtualSizeBytes) : VolumeChange;

    /// <summary>Make it a template, read-only for everybody.</summary>
    public sealed record Share : VolumeChange;

    /// <summary>Give it another name for people.</summary>
    public sealed record Describe(string Alias) : VolumeChange;

    /// <summary>Write it into its parent and delete it; the answer is the parent.</summary>
    public sealed record Merge : VolumeChange;

    /// <summary>Write it and everything between into the base of its chain; the answer is the base.</summary>
    public sealed record Collapse : VolumeChange;

    /// <summary>Keep what it holds as a snapshot; the answer is the volume that is the disk from now on.</summary>
    /// <param name="With">More disks: all of them get the snapshot, or none.</param>
    public sealed record Freeze(string Snapshot, IReadOnlyList<string>? With = null) : VolumeChange;

    /// <summary>Go back to a snapshot. What was written since is lost, and newer snapshots with it.</summary>
    public sealed record Revert(string Snapshot) : VolumeChange;

    /// <summary>Delete a snapshot: the volume above it is merged into it.</summary>
    public sealed record Squash(string Snapshot) : VolumeChange;

    /// <summary>Delete a snapshot: the clusters in use are copied from it into the volume above it, which is the answer.</summary>
    public sealed record Pull(string Snapshot) : VolumeChange;

    /// <summary>What is said of it; null stays as it is.</summary>
    /// <param name="Description">The whole text, as oVirt's engine writes it; an alias is inside it as <c>{"DiskAlias":"…"}</c>.</param>
    /// <param name="Legality"><c>legal</c> or <c>illegal</c>: an illegal volume is served to nobody.</param>
    /// <param name="NextGeneration">Raise the generation: whoever still works with the old one is refused from then on.</param>
    /// <param name="Resets">Domains on a host's own disk only: each activation begins with its template.</param>
    public sealed record Set(string? Description = null, string? Legality = null, bool NextGeneration = false, bool? Resets = null) : VolumeChange;
}

/// <param name="Request">As in <see cref="CreateVolumeRequest"/>.</param>
/// <param name="Wipe">Overwrite it with zeros first.</param>
/// <param name="Discard">Tell the storage that the contents are not needed any more, behind the zeros.</param>
/// <param name="WithSnapshots">Also delete the volumes below it, down to a template or a volume that another one depends on.</param>
public sealed record DeleteVolumeRequest(
    string Volume, string? Request = null, bool Wipe = false, bool Discard = false, bool WithSnapshots = false)
    : IPoolRequest<DeleteVolumeReply>, ITaskRequest
{
    string ITaskRequest.Kind => "delete";

    bool ITaskRequest.IsLong => Wipe || Discard;

    string? ITaskRequest.WhyNotCancelled =>
        "a deletion with --wipe or --discard cannot be cancelled: part of the data may already be gone. It runs to completion, "
            + "under the next SPM if necessary.";

    ITaskRequest ITaskRequest.WithId(string id) => this with { Request = id };
}

/// <param name="Alias">As it was called.</param>
/// <param name="NotDiscarded">Devices that were to be told and take no discards; null when there are none.</param>
public sealed record DeleteVolumeReply(string Volume, long FreedBytes, uint Seqno, IReadOnlyList<string>? NotDiscarded = null, string? Alias = null);

/// <param name="BlockDevice">The QEMU option that opens the volume, not the image in it. A guest that is given this alone overwrites its image:
/// use <paramref name="Disk"/>.</param>
/// <param name="Chain">For a volume with a parent: every -blockdev option that opens the disk, the base first; the last one is the disk.</param>
/// <param name="Disk">How a guest opens the disk, whatever the volume is. Null from a node that is older, and for a tree.</param>
/// <param name="Lxc">Of a tree: lines for a container's configuration.</param>
public sealed record ActivateVolumeReply(
    string Volume, string Socket, bool ReadOnly, long AllocatedBytes, long MaximumBytes, string BlockDevice, IReadOnlyList<string> Chain, bool Exclusive = false,
    DiskReply? Disk = null, string? Lxc = null);

/// <param name="Node">The block node for <c>drive=</c> of a QEMU device.</param>
/// <param name="BlockDevices">The values of QEMU's <c>-blockdev</c> options, in this order.</param>
/// <param name="Qemu">The same options for a shell, with a device.</param>
/// <param name="Libvirt">The disk element for libvirt's domain XML.</param>
public sealed record DiskReply(string Node, IReadOnlyList<string> BlockDevices, string Qemu, string Libvirt);

/// <param name="Reason">For programs, where one code has several causes, e.g. <c>VDI_IS_TEMPLATE</c>.</param>
/// <param name="Host">Name of the host that has the disk, with the reasons <c>IN_USE</c> and <c>HOST_DEAD</c>.</param>
public sealed record ErrorReply(string Error, string Code, string? Reason = null, string? Host = null);

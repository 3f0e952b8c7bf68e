using System.Runtime.InteropServices;
using System.Text.Json.Serialization;

namespace OvirtSpm.Contracts;

/// <summary>A volume. Sizes are in bytes.</summary>
/// <param name="Growth">The growth parameters. Only a node that has the volume active and watches its guest reports them.</param>
/// <param name="Namesakes">Other volumes with the same alias. Set only in the reply to the request that assigned the alias.</param>
/// <param name="OwnBytes">The space that deleting the volume would free, if known. Only for storage on which volumes share blocks.</param>
/// <param name="From">The source of a template that was, or will be, fetched from elsewhere.</param>
/// <param name="Resets">The volume is reset to its template on each activation.</param>
/// <param name="Linked">
/// The volume reads the data that it lacks from its template's source. 'spm volume collapse' makes it independent.
/// </param>
/// <param name="Flat">True for a volume that is never part of a chain and keeps its snapshots inside the image; otherwise null.</param>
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
    /// <summary>
    /// The id of the disk or template that the volume belongs to. It is the image UUID, except for a disk that was created on another
    /// disk's snapshot. Null for a volume that belongs to no disk.
    /// </summary>
    public string? Disk { get; init; }

    /// <summary><see cref="Disk"/>, or the image UUID in its absence.</summary>
    [JsonIgnore]
    public string DiskId => Disk ?? Image;

    /// <summary>
    /// What the volume is: <c>top</c>, <c>named-parent</c>, <c>snapshot</c>, <c>retired</c>, <c>template</c>, <c>guest-record</c> or
    /// <c>unfinished</c>.
    /// </summary>
    public string? Part { get; init; }

    /// <summary>The hosts of <see cref="ActiveOn"/>, for programs. Null if there are none.</summary>
    public IReadOnlyList<ActiveHost>? ActiveHosts { get; init; }

    /// <summary>For a snapshot: the Unix time at which it was taken. Only the node's web UI reads it, so it is not sent.</summary>
    [JsonIgnore]
    public long? TakenUnixSeconds { get; init; }

    /// <summary>Set for a snapshot that a clone, a compaction or a drain took for itself.</summary>
    public bool? Temporary { get; init; }

    /// <summary>Set for a temporary volume of a guest task, such as a backup.</summary>
    public bool? Scratch { get; init; }

    /// <summary>Set for a snapshot that no volume is based on, which would otherwise look like a disk.</summary>
    public bool? Snapshot { get; init; }

    /// <summary>Set for a snapshot that contains part of an interrupted merge, and so is valid only below its disk.</summary>
    public bool? HalfMerged { get; init; }

    /// <summary>
    /// Set for oVirt's volumes that are not data disks: <c>ovf-store</c>, <c>iso</c>, <c>saved-memory</c>, <c>backup-scratch</c> or
    /// <c>hosted-engine</c>.
    /// </summary>
    public string? Content { get; init; }

    /// <summary>Set if the volume cannot be deleted, reverted or replaced.</summary>
    public bool? Protected { get; init; }

    /// <summary>For a guest volume, which is not a disk: the UUID of the guest whose definition it holds.</summary>
    public Guid? Guest { get; init; }

    /// <summary>The reply to a repeated merge, when the volume has already been merged into its parent and deleted.</summary>
    public static VolumeReply Merged(string volume) => new(volume, Image: "", Parent: null, Role: "", Alias: null, "cow", "sparse",
        VirtualSizeBytes: 0, AllocatedBytes: 0, MaximumBytes: 0, Slot: null, "merged", ActiveOn: [], Problems: []);
}

/// <param name="StaleSizes">Accepts outdated sizes of files, so that a large directory is not read again.</param>
public sealed record ListVolumesRequest(bool? StaleSizes = null) : IPoolRequest<IReadOnlyList<VolumeReply>>
{
    /// <summary>For a caller that needs only the names, states and chains.</summary>
    public static ListVolumesRequest WithoutSizes => new(StaleSizes: true);

    bool IPoolRequest.OnlyReads => true;
}

/// <param name="Volume">A UUID, a unique UUID prefix or an alias, as in every request for an existing volume.</param>
public sealed record GetVolumeRequest(string Volume) : IPoolRequest<VolumeReply>
{
    /// <summary>The reason of a refusal because no volume has the given name or UUID.</summary>
    public const string NoMatch = "NO_SUCH_VOLUME";

    bool IPoolRequest.OnlyReads => true;
}

/// <summary>Checks whether a guest on the responding host could open a volume and its backing chain.</summary>
public sealed record CheckVolumeRequest(string Volume) : IPoolRequest<CheckReport>
{
    bool IPoolRequest.OnlyReads => true;
}

/// <summary>Corrects a volume's record after QEMU has resized its image or changed its internal snapshots.</summary>
/// <param name="PlannedBytes">A virtual size that QEMU is about to set. The request fails if a resize to it would be refused.</param>
public sealed record RefreshVolumeRequest(long? PlannedBytes = null) : IPoolRequest<VolumeReply>
{
    public string Volume { get; set; } = "";
}

/// <summary>Creates a volume. The caller chooses the UUID, which makes the request idempotent.</summary>
/// <param name="VirtualSizeBytes">
/// The size that the guest sees, rounded up to 4 KiB. It may not exceed the domain's limit, which is 8 TiB by default.
/// </param>
/// <param name="Format"><c>cow</c> (thin qcow2) or <c>raw</c> (preallocated).</param>
/// <param name="NoZero">Raw only: do not zero the extents first; whatever they held before becomes readable.</param>
/// <param name="Request">R24: the request id, which must stay the same on every retry; optional.</param>
/// <param name="Parent">
/// Cow only: the backing volume. Unless it is a template, it becomes read-only. With a size of 0, the new volume has the parent's size.
/// </param>
/// <param name="Source">
/// A volume whose content, including its backing chain, is copied to the new volume. With a size of 0, the new volume has the source's
/// size. If the parent is the source's template, only the changes to that are copied.
/// </param>
/// <param name="Preallocate">Allocate all space immediately. Raw volumes on a LUN are always preallocated.</param>
/// <param name="Adopt">File domains only: a file on the SPM's host that is moved into the domain, unchanged, to become the volume.</param>
/// <param name="Now">LVM thin domains only: do not wait until the parent template has been fetched.</param>
/// <param name="Unique">Refuse the creation if another volume has this alias.</param>
/// <param name="Flat">
/// The volume is never part of a chain: its VM manager keeps snapshots inside the image, and it grows to hold them.
/// </param>
/// <param name="Replaces">For an upload: an inactive disk whose image and name the volume takes over once it is complete. The disk's
/// former top stays as a snapshot. On local storage the disk keeps its UUID, and its former content gets the new one.</param>
public sealed record CreateVolumeRequest(
    string Volume, string? Image, [Optional, DefaultParameterValue(0L)] long VirtualSizeBytes, string Format, string? Alias,
    bool NoZero = false, string? Request = null, string? Parent = null,
    string? Source = null, bool Preallocate = false, string? Adopt = null, bool Now = false, bool Unique = false, bool Flat = false,
    string? Replaces = null)
    : IPoolRequest<VolumeReply>, ITaskRequest
{
    /// <inheritdoc cref="LiveStep.Devices"/>
    internal IReadOnlyList<string>? Devices { get; init; }

    /// <summary>H9: makes the volume a guest volume. Clients cannot set it.</summary>
    internal Guid? Guest { get; init; }

    string ITaskRequest.Kind => Source is null ? "create" : "copy";

    /// <summary>Preallocation may have to zero the entire volume.</summary>
    bool ITaskRequest.IsLong => Source is not null || Preallocate;

    string? ITaskRequest.WhyNotCancelled => null;

    ITaskRequest ITaskRequest.WithId(string id) => this with { Request = id };
}

/// <summary>Extends a volume to at least the given size. The size is absolute, which makes the request idempotent.</summary>
/// <param name="SizeBytes">The new allocation of a cow volume, or the new capacity and allocation of a raw volume.</param>
/// <param name="HostId">The requesting host, which has the volume active; null in a user's request.</param>
/// <param name="Epoch">The highest epoch that the requesting host has seen. An SPM with a lower epoch rejects the request.</param>
/// <param name="Request">The request id, which must stay the same on every retry; optional.</param>
/// <param name="ByPerson">
/// The host is relaying a user's request. Unlike an extend for a running guest, it must leave part of the reserve free.
/// </param>
/// <param name="Devices">
/// The UUIDs of the physical volumes that the requesting host sees. Extents are allocated only from these; null for any.
/// </param>
public sealed record ExtendVolumeRequest(
    long SizeBytes, int? HostId, ulong? Generation, ulong? Epoch, string? Request = null, IReadOnlyList<string>? Devices = null, bool ByPerson = false)
    : IPoolRequest<ExtendVolumeReply>
{
    public string Volume { get; set; } = "";
}

/// <summary>The result of an extend. A host can load the segments without reading the metadata (R12).</summary>
/// <param name="Segments">All segments of the volume in order.</param>
/// <param name="SpareBytes">What the pool can allocate below its warning level; it limits headroom.</param>
public sealed record ExtendVolumeReply(
    string Volume, long AllocatedBytes, long MaximumBytes, ulong Epoch, uint Seqno, IReadOnlyList<SegmentReply> Segments,
    long? SpareBytes = null);

/// <summary>A contiguous range of extents on a physical volume, in bytes.</summary>
public sealed record SegmentReply(string PvUuid, long PvOffsetBytes, long LengthBytes);

/// <summary>Changes a volume that no guest is using. A request that is repeated with the same id takes effect once.</summary>
[JsonPolymorphic(TypeDiscriminatorPropertyName = "change")]
[JsonDerivedType(typeof(Reduce), "reduce")]
[JsonDerivedType(typeof(Resize), "resize")]
[JsonDerivedType(typeof(MakeTemplate), "share")]
[JsonDerivedType(typeof(Rename), "describe")]
[JsonDerivedType(typeof(Merge), "merge")]
[JsonDerivedType(typeof(Collapse), "collapse")]
[JsonDerivedType(typeof(Set), "set")]
[JsonDerivedType(typeof(CreateSnapshot), "snapshot")]
[JsonDerivedType(typeof(Revert), "revert")]
[JsonDerivedType(typeof(DeleteSnapshot), "delete-snapshot")]
[JsonDerivedType(typeof(Protect), "protect")]
[JsonDerivedType(typeof(Pull), "pull-snapshot")]
public abstract record VolumeChange : IPoolRequest<VolumeReply>, ITaskRequest
{
    public string Volume { get; set; } = "";

    /// <summary>R24: the request id, which must stay the same on every retry; optional.</summary>
    public string? Request { get; init; }

    /// <summary>
    /// As in oVirt, the change is refused unless the volume has this generation; most changes then increment it. Null accepts any
    /// generation. Local domains do not support this field.
    /// </summary>
    public int? ExpectedGeneration { get; init; }

    /// <summary>
    /// The change merges a volume into a lower one and deletes it. Its duration depends on the amount of data, so it runs as a task.
    /// </summary>
    [JsonIgnore]
    public bool IsMerge => this is Merge or Collapse or DeleteSnapshot;

    /// <summary>The released name of a type, which task kinds, events and OpenAPI schemas use.</summary>
    public static string ReleasedName(Type change) =>
        change == typeof(CreateSnapshot) ? "Freeze"
        : change == typeof(DeleteSnapshot) ? "Squash"
        : change == typeof(MakeTemplate) ? "Share"
        : change == typeof(Rename) ? "Describe"
        : change.Name;

    /// <summary>The name of the operation in events and messages.</summary>
    public string OperationName() => ReleasedName(GetType()).ToLowerInvariant();

    string ITaskRequest.Kind => this switch { DeleteSnapshot or Pull => "merge", CreateSnapshot => "snapshot", _ => OperationName() };

    bool ITaskRequest.IsLong => IsMerge || this is Pull;

    string? ITaskRequest.WhyNotCancelled =>
        $"a {((ITaskRequest)this).Kind} cannot be cancelled: a partly changed volume would be unreadable. It runs to completion, "
            + "under the next SPM if necessary.";

    ITaskRequest ITaskRequest.WithId(string id) => this with { Request = id };

    /// <summary>Free the space beyond the last used cluster of a cow volume.</summary>
    public sealed record Reduce : VolumeChange;

    /// <summary>Increase the virtual size of a cow volume.</summary>
    public sealed record Resize(long VirtualSizeBytes) : VolumeChange;

    /// <summary>Convert the volume to a read-only template.</summary>
    public sealed record MakeTemplate : VolumeChange;

    /// <summary>Change the volume's alias.</summary>
    /// <param name="Unique">Refuse the change if another volume has this alias.</param>
    public sealed record Rename(string Alias, bool? Unique = null) : VolumeChange;

    /// <summary>Merge the volume into its parent and delete it. Returns the parent.</summary>
    /// <param name="DropInternalSnapshots">Confirms the loss of the internal (qcow2) snapshots of the volume.</param>
    public sealed record Merge(bool? DropInternalSnapshots = null) : VolumeChange;

    /// <summary>Merge the volume and all intermediate layers into the base of its chain. Returns the base.</summary>
    /// <param name="DropInternalSnapshots">Confirms the loss of the internal (qcow2) snapshots of the volumes above the base.</param>
    public sealed record Collapse(bool? DropInternalSnapshots = null) : VolumeChange;

    /// <summary>Take a snapshot. Returns the disk's new top volume.</summary>
    /// <param name="With">Additional disks. Either all disks get the snapshot, or none does.</param>
    public sealed record CreateSnapshot(string Snapshot, IReadOnlyList<string>? With = null) : VolumeChange;

    /// <summary>Revert to a snapshot. Later writes and newer snapshots are lost.</summary>
    /// <param name="DropInternalSnapshots">Confirms the loss of the internal (qcow2) snapshots of the newer volumes.</param>
    public sealed record Revert(string Snapshot, bool? DropInternalSnapshots = null) : VolumeChange;

    /// <summary>Delete a snapshot: the volume above it is merged into it.</summary>
    /// <param name="DropInternalSnapshots">Confirms the loss of the internal (qcow2) snapshots of the volume above.</param>
    public sealed record DeleteSnapshot(string Snapshot, bool? DropInternalSnapshots = null) : VolumeChange;

    /// <summary>Delete a snapshot by copying its clusters that are still in use into the volume above it. Returns that volume.</summary>
    /// <param name="DropInternalSnapshots">Confirms the loss of the internal (qcow2) snapshots of the snapshot's volume.</param>
    public sealed record Pull(string Snapshot, bool? DropInternalSnapshots = null) : VolumeChange;

    /// <summary>Turn the protection against deletion, reverts and replacement on or off.</summary>
    public sealed record Protect(bool On = true) : VolumeChange;

    /// <summary>Set the volume's attributes. A null field leaves that attribute unchanged.</summary>
    /// <param name="Description">
    /// The complete description, in the format of oVirt's engine. It contains the alias as <c>{"DiskAlias":"…"}</c>.
    /// </param>
    /// <param name="Legality"><c>legal</c> or <c>illegal</c>. An illegal volume cannot be activated.</param>
    /// <param name="NextGeneration">Increment the generation, so that requests that expect the old one are refused.</param>
    /// <param name="Resets">Local domains only: reset the volume to its template on each activation.</param>
    public sealed record Set(
        string? Description = null, string? Legality = null, bool NextGeneration = false, bool? Resets = null) : VolumeChange
    {
        /// <summary>With a description, for a volume that has a child: label it as a snapshot taken at this Unix time.</summary>
        public long? SnapshotTime { get; init; }

        /// <summary>For a snapshot: label it as one that a clone, a compaction or a drain may delete.</summary>
        public bool? Temporary { get; init; }
    }
}

/// <param name="Request">The request id, which must stay the same on every retry; optional.</param>
/// <param name="Wipe">Overwrite the volume with zeros first.</param>
/// <param name="Discard">Discard the volume's blocks, after the wipe if there is one.</param>
/// <param name="WithSnapshots">Also delete the backing volumes, stopping at a template or a volume that another one depends on.</param>
public sealed record DeleteVolumeRequest(
    string Volume, string? Request = null, bool Wipe = false, bool Discard = false, bool WithSnapshots = false)
    : IPoolRequest<DeleteVolumeReply>, ITaskRequest
{
    /// <summary>With snapshots: also stop at the parent of a manual overlay, if it has a name of its own.</summary>
    public bool KeepParents { get; init; }

    string ITaskRequest.Kind => "delete";

    bool ITaskRequest.IsLong => Wipe || Discard;

    string? ITaskRequest.WhyNotCancelled =>
        "a deletion with --wipe or --discard cannot be cancelled: part of the data may already be gone. It runs to completion, "
            + "under the next SPM if necessary.";

    ITaskRequest ITaskRequest.WithId(string id) => this with { Request = id };
}

/// <param name="Alias">The alias that the volume had.</param>
/// <param name="NotDiscarded">The devices that do not support the requested discard; null if there are none.</param>
public sealed record DeleteVolumeReply(string Volume, long FreedBytes, uint Seqno, IReadOnlyList<string>? NotDiscarded = null, string? Alias = null);

/// <param name="BlockDevice">The QEMU option that opens the volume, not the image in it. A guest that is given this alone overwrites its image:
/// use <paramref name="Disk"/>.</param>
/// <param name="Chain">For a volume with a parent: every -blockdev option that opens the disk, the base first; the last one is the disk.</param>
/// <param name="Disk">
/// How a guest opens the disk, for any type of volume. Null for a container's file tree.
/// </param>
/// <param name="Lxc">For a file tree: the lines to add to the LXC container's configuration.</param>
public sealed record ActivateVolumeReply(
    string Volume, string Socket, bool ReadOnly, long AllocatedBytes, long MaximumBytes, string BlockDevice, IReadOnlyList<string> Chain, bool Exclusive = false,
    DiskReply? Disk = null, string? Lxc = null);

/// <param name="Node">The block node for <c>drive=</c> of a QEMU device.</param>
/// <param name="BlockDevices">The values of QEMU's <c>-blockdev</c> options, in this order.</param>
/// <param name="Qemu">The same options for a shell, with a device.</param>
/// <param name="Libvirt">The disk element for libvirt's domain XML.</param>
public sealed record DiskReply(string Node, IReadOnlyList<string> BlockDevices, string Qemu, string Libvirt);

/// <param name="Reason">A machine-readable cause where one code has several, e.g. <c>VDI_IS_TEMPLATE</c>.</param>
/// <param name="Host">Name of the host that has the disk, with the reasons <c>IN_USE</c>, <c>HOST_DEAD</c> and <c>HOST_SILENT</c>.</param>
public sealed record ErrorReply(string Error, string Code, string? Reason = null, string? Host = null);

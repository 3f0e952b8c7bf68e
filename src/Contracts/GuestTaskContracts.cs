using System.Text.Json.Serialization;

namespace OvirtSpm.Contracts;

/// <summary>Work on the disks of a running guest, asked of the node that watches it.</summary>
[JsonPolymorphic(TypeDiscriminatorPropertyName = "work")]
[JsonDerivedType(typeof(Snapshot), "snapshot")]
[JsonDerivedType(typeof(Merge), "merge")]
[JsonDerivedType(typeof(Resize), "resize")]
[JsonDerivedType(typeof(Backup), "backup")]
[JsonDerivedType(typeof(Move), "move")]
[JsonDerivedType(typeof(Migrate), "migrate")]
public abstract record GuestWork
{
    /// <summary>Reason of the refusal when no watched guest has the disk.</summary>
    public const string NoGuest = "NO_GUEST";

    /// <summary>Chosen by the caller, so that a request that is sent twice begins one task.</summary>
    public Guid? Id { get; init; }

    /// <summary>As it is watched; null for the one that has the disks.</summary>
    public string? Guest { get; init; }

    /// <summary>Null or empty: all that the guest writes in this pool.</summary>
    public IReadOnlyList<string>? Disks { get; init; }

    [JsonIgnore]
    public string Kind => GetType().Name.ToLowerInvariant();

    /// <param name="Quiesce">Freeze the guest's file systems through its agent: <c>off</c>, <c>try</c> or <c>must</c>.</param>
    public sealed record Snapshot(string Name, string Quiesce = "try") : GuestWork;

    /// <param name="SnapshotName">The snapshot that goes; null: the named volume and its parent become one.</param>
    /// <param name="Pull">The lower volume is written into the upper one.</param>
    /// <param name="BytesPerSecond">0: no limit.</param>
    public sealed record Merge(string? SnapshotName = null, bool Pull = false, long BytesPerSecond = 0, int? ExpectedGeneration = null) : GuestWork;

    public sealed record Resize(long VirtualSizeBytes, int? ExpectedGeneration = null) : GuestWork;

    /// <summary>Offers one moment of the disks over NBD until the task is finished or cancelled.</summary>
    /// <param name="IdleSeconds">It is given up when nobody has asked for the task for so long.</param>
    /// <param name="Socket">Of an NBD server that QEMU runs already.</param>
    public sealed record Backup(
        string Checkpoint, string? Since = null, string Quiesce = "try", double IdleSeconds = 86_400, string? Socket = null) : GuestWork
    {
        /// <summary>By volume UUID, the task of an earlier backup. A disk that has its checkpoint is exported as an increment.</summary>
        public IReadOnlyDictionary<string, string>? Bases { get; init; }
    }

    /// <param name="To">The other pool's node on the same host.</param>
    /// <param name="NeedsSnapshots">Refuse the move if the snapshots cannot move, too, instead of leaving them behind.</param>
    public sealed record Move(string To, long BytesPerSecond = 0, bool NeedsSnapshots = false) : GuestWork;

    /// <summary>Asked at the host that the guest comes to.</summary>
    /// <param name="Via">Where its QEMU is to listen, e.g. <c>tcp:192.0.2.2:4444</c>; null when another program runs the migration.</param>
    public sealed record Migrate(string? Via = null) : GuestWork;
}

/// <summary>What a task on a running guest tells beside its state.</summary>
/// <param name="Waits">Why it does not move on.</param>
/// <param name="PauseMilliseconds">The longest that the guest's writes may have waited at the switch, QEMU's own time included.</param>
/// <param name="Frozen">The guest's file systems were frozen at that moment.</param>
/// <param name="Remark">What a person should know of the result.</param>
public sealed record GuestProgress(
    string Name, string? Waits = null, double? PauseMilliseconds = null, bool? Frozen = null, IReadOnlyList<BackupExport>? Exports = null, string? Remark = null);

/// <summary>One disk of a backup. The export's name is the volume's uuid.</summary>
/// <param name="Context">The NBD meta context that tells what changed; null for a full backup.</param>
/// <param name="Base">Id of the task that made the checkpoint to which the changes refer.</param>
public sealed record BackupExport(string Volume, string Image, string? Alias, long SizeBytes, string Socket, string? Context, string? Base);

/// <summary>What the node that runs a move or a migration asks of the node at its other end.</summary>
[JsonPolymorphic(TypeDiscriminatorPropertyName = "step")]
[JsonDerivedType(typeof(Receive), "receive")]
[JsonDerivedType(typeof(Keep), "keep")]
[JsonDerivedType(typeof(Conclude), "conclude")]
[JsonDerivedType(typeof(Send), "send")]
[JsonDerivedType(typeof(Look), "look")]
[JsonDerivedType(typeof(Abort), "abort")]
[JsonDerivedType(typeof(Yield), "yield")]
[JsonDerivedType(typeof(Expect), "expect")]
[JsonDerivedType(typeof(Claim), "claim")]
[JsonDerivedType(typeof(GiveWay), "give-way")]
public abstract record PeerStep
{
    /// <summary>Make the target of a move, and open it.</summary>
    /// <param name="IsManaged">Present it as for an attachment.</param>
    public sealed record Receive(string Task, LiveStep.Arrival Volume, bool IsManaged = false) : PeerStep;

    /// <summary>The target is whole: write that verdict.</summary>
    public sealed record Keep(string Task) : PeerStep;

    public sealed record Conclude(string Task, bool Moved) : PeerStep;

    /// <summary>Begin to migrate the guest that has these disks.</summary>
    public sealed record Send(IReadOnlyList<Guid> Disks, string Via) : PeerStep;

    public sealed record Look(IReadOnlyList<Guid> Disks) : PeerStep;

    /// <summary>The other QEMU has ended without having run.</summary>
    public sealed record Abort(IReadOnlyList<Guid> Disks, bool Continue) : PeerStep;

    /// <summary>Deactivate the disks of a guest that has left.</summary>
    /// <param name="HasArrived">The other QEMU says so.</param>
    /// <param name="Quit">End the QEMU that is left here.</param>
    public sealed record Yield(IReadOnlyList<Guid> Disks, bool HasArrived, bool Quit) : PeerStep;

    /// <summary>The sender has attached the disk as the destination of a migration.</summary>
    public sealed record Expect(Guid Disk, Guid Volume, int Host) : PeerStep;

    /// <summary>Stop writing the disks that were expected, all of them or none.</summary>
    /// <param name="IsDestination">The sender has seen that its QEMU receives a migration.</param>
    public sealed record Claim(IReadOnlyList<Guid> Disks, int Host, bool IsDestination) : PeerStep;

    /// <summary>Detach the disk if nothing uses it.</summary>
    public sealed record GiveWay(Guid Disk) : PeerStep;
}

/// <param name="Path">Of a move's target.</param>
/// <param name="State">Of a migration, in QEMU's words.</param>
/// <param name="Runs">The guest is not paused.</param>
/// <param name="Below">The volumes below a move's target, from the top down.</param>
public sealed record PeerReply(
    string? Path = null, bool IsDevice = false, bool IsFile = false, string? State = null, double Progress = 0, string? Error = null,
    bool Runs = false, IReadOnlyList<PeerLayer>? Below = null);

public sealed record PeerLayer(string Path, bool IsDevice, bool IsFile);

using System.Text.Json.Serialization;

namespace OvirtSpm.Contracts;

/// <summary>An operation on the disks of a running guest. It is sent to the node that watches the guest.</summary>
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

    /// <summary>An idempotency key chosen by the caller: a request that is sent twice starts one task.</summary>
    public Guid? Id { get; init; }

    /// <summary>The name under which the guest is watched; null selects the guest that has the disks.</summary>
    public string? Guest { get; init; }

    /// <summary>The disks to operate on. Null or empty selects all of the guest's writable disks in this pool.</summary>
    public IReadOnlyList<string>? Disks { get; init; }

    /// <summary>H13: this task's part in a snapshot or backup that spans domains. Its client then advances it through its stages.</summary>
    public InstantRole? Instant { get; init; }

    [JsonIgnore]
    public string Kind => GetType().Name.ToLowerInvariant();

    /// <param name="Quiesce">Freeze the guest's file systems through its agent: <c>off</c>, <c>try</c> or <c>must</c>.</param>
    public sealed record Snapshot(string Name, string Quiesce = "try") : GuestWork;

    /// <param name="SnapshotName">The snapshot to delete; null merges the named volume with its parent.</param>
    /// <param name="Pull">Copy the lower volume into the upper one, instead of the reverse.</param>
    /// <param name="BytesPerSecond">The bandwidth limit; 0 for none.</param>
    /// <param name="DropInternalSnapshots">Confirms the loss of the internal (qcow2) snapshots of the removed volume.</param>
    public sealed record Merge(
        string? SnapshotName = null, bool Pull = false, long BytesPerSecond = 0, int? ExpectedGeneration = null,
        bool? DropInternalSnapshots = null) : GuestWork
    {
        /// <summary>The node continues an interrupted commit by itself. Clients cannot set it.</summary>
        internal bool IsResumed { get; init; }
    }

    /// <param name="FromBytes">See <see cref="ResizeDiskRequest.FromBytes"/>.</param>
    public sealed record Resize(long VirtualSizeBytes, int? ExpectedGeneration = null, long? FromBytes = null) : GuestWork;

    /// <summary>Exports a point-in-time view of the disks over NBD until the task is finished or cancelled.</summary>
    /// <param name="IdleSeconds">The backup is aborted if no client queries the task for this long.</param>
    /// <param name="Socket">The socket of QEMU's NBD server, if it already runs one.</param>
    public sealed record Backup(
        string Checkpoint, string? Since = null, string Quiesce = "try", double IdleSeconds = 86_400, string? Socket = null) : GuestWork
    {
        /// <summary>
        /// Maps a volume UUID to the task id of an earlier backup. A disk that has that backup's checkpoint is exported incrementally.
        /// </summary>
        public IReadOnlyDictionary<string, string>? Bases { get; init; }

        /// <summary>True if the client reads only the changed blocks of an incremental export. The others may then read as zeros.</summary>
        public bool? ReadsOnlyChanges { get; init; }

        /// <summary>For a follower: its leader has started the server at the socket, and the last of them stops it.</summary>
        public bool? StopsServer { get; init; }
    }

    /// <param name="To">The other pool's node on the same host.</param>
    /// <param name="NeedsSnapshots">Refuse the move if the snapshots cannot move, too, instead of leaving them behind.</param>
    /// <param name="DropInternalSnapshots">Confirms the loss of the internal (qcow2) snapshots of the top volume.</param>
    public sealed record Move(string To, long BytesPerSecond = 0, bool NeedsSnapshots = false, bool? DropInternalSnapshots = null)
        : GuestWork;

    /// <summary>Migrates a guest. The request is sent to the destination host.</summary>
    /// <param name="Via">
    /// The address for the destination QEMU to listen on, e.g. <c>tcp:192.0.2.2:4444</c>; null if another program runs the migration.
    /// </param>
    public sealed record Migrate(string? Via = null) : GuestWork;
}

/// <summary>Both tasks are prepared at stage 1. At stage 2, the leader has paused the guest, and a follower has its instant.</summary>
public enum InstantRole
{
    /// <summary>Freezes and pauses the guest, takes its own instant last, and resumes the guest.</summary>
    Leader,
    Follower,
}

/// <summary>Lets a task go beyond a stage, and waits a few seconds for the next one.</summary>
public sealed record AdvanceRequest(int Stage);

/// <summary>Details of a task on a running guest.</summary>
/// <param name="Waits">What the task is waiting for.</param>
/// <param name="PauseMilliseconds">
/// The upper bound on how long the guest's writes were delayed at the switch, including the time spent in QEMU.
/// </param>
/// <param name="Frozen">The guest's file systems were frozen when the snapshot or backup was taken.</param>
/// <param name="Remark">A note for the user about the result.</param>
public sealed record GuestProgress(
    string Name, string? Waits = null, double? PauseMilliseconds = null, bool? Frozen = null,
    IReadOnlyList<BackupExport>? Exports = null, string? Remark = null)
{
    /// <summary>The last stage that a task with an <see cref="InstantRole"/> has reached.</summary>
    public int? Stage { get; init; }

    /// <summary>The socket of the NBD server that a leading backup has started. QEMU has only one, so the followers share it.</summary>
    public string? Socket { get; init; }

    /// <summary>Why the guest's file systems were not frozen.</summary>
    public string? WhyNotFrozen { get; init; }

    /// <summary>The guest has an agent, but its file systems could not be frozen.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool AgentFailed { get; init; }
}

/// <summary>One disk of a backup. The export's name is the volume's uuid.</summary>
/// <param name="Context">The NBD metadata context that reports the changed ranges; null for a full backup.</param>
/// <param name="Base">The id of the task that created the checkpoint on which this increment is based.</param>
public sealed record BackupExport(string Volume, string Image, string? Alias, long SizeBytes, string Socket, string? Context, string? Base);

/// <summary>A request between the nodes at the two ends of a move or a migration.</summary>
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
    /// <summary>Create and activate the target volume of a move.</summary>
    /// <param name="IsManaged">Present the target in the same way as an attached disk.</param>
    public sealed record Receive(string Task, LiveStep.Arrival Volume, bool IsManaged = false) : PeerStep;

    /// <summary>Record the commit decision: the target of the move is complete.</summary>
    public sealed record Keep(string Task) : PeerStep;

    public sealed record Conclude(string Task, bool Moved) : PeerStep;

    /// <summary>Begin to migrate the guest that has these disks.</summary>
    public sealed record Send(IReadOnlyList<Guid> Disks, string Via) : PeerStep;

    public sealed record Look(IReadOnlyList<Guid> Disks) : PeerStep;

    /// <summary>Abort the migration: the destination QEMU has exited without running the guest.</summary>
    public sealed record Abort(IReadOnlyList<Guid> Disks, bool Continue) : PeerStep;

    /// <summary>Deactivate the disks of a guest that has migrated away.</summary>
    /// <param name="HasArrived">The destination QEMU reports that it has received the guest.</param>
    /// <param name="Quit">Terminate the source QEMU.</param>
    public sealed record Yield(IReadOnlyList<Guid> Disks, bool HasArrived, bool Quit) : PeerStep;

    /// <summary>The sender has attached the disk as the destination of a migration.</summary>
    public sealed record Expect(Guid Disk, Guid Volume, int Host) : PeerStep;

    /// <summary>Yield write access to the disks announced with <c>expect</c>, either all of them or none.</summary>
    /// <param name="IsDestination">The sender has seen that its QEMU receives a migration.</param>
    public sealed record Claim(IReadOnlyList<Guid> Disks, int Host, bool IsDestination) : PeerStep;

    /// <summary>Detach the disk if nothing uses it.</summary>
    public sealed record GiveWay(Guid Disk) : PeerStep;
}

/// <param name="Path">The path of a move's target.</param>
/// <param name="State">The migration status, as reported by QEMU.</param>
/// <param name="Runs">The guest is running, or is to be resumed as soon as its storage allows.</param>
/// <param name="Below">The volumes below a move's target, from the top down.</param>
public sealed record PeerReply(
    string? Path = null, bool IsDevice = false, bool IsFile = false, string? State = null, double Progress = 0, string? Error = null,
    bool Runs = false, IReadOnlyList<PeerLayer>? Below = null);

public sealed record PeerLayer(string Path, bool IsDevice, bool IsFile);

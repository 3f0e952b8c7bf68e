namespace OvirtSpm.Contracts;

/// <summary>An operation on a registered guest with all its disks. <see cref="DiskRequest.Disk"/> is the guest's name or UUID.</summary>
public abstract record GuestRequest : DiskRequest
{
    /// <summary>The reason for refusing a guest that has no record.</summary>
    public const string NotRegistered = "NOT_REGISTERED";

    /// <summary>The reason for refusing what would make a guest's saved memory unusable.</summary>
    public const string SavedMemory = "SAVED_MEMORY";

    /// <summary>The reason for refusing a guest on which another operation is running.</summary>
    public const string Busy = "GUEST_BUSY";
}

/// <summary>Copies a stopped guest, or a snapshot. A copy has new addresses, an empty TPM, and its own identity for cloud-init.</summary>
/// <param name="Name">The name of the copy.</param>
/// <param name="Restart">Marks each copy for restarts, unless its seed has a fixed address.</param>
public sealed record CloneGuestRequest(string? Name = null, bool Restart = false) : GuestRequest
{
    /// <summary>The names of several copies.</summary>
    public IReadOnlyList<string>? Names { get; init; }

    /// <summary>Copies this snapshot of the guest, which may be running.</summary>
    public string? Snapshot { get; init; }

    /// <summary>Leaves a guest that already has one of the names as it is, instead of refusing the request.</summary>
    public bool? IfAbsent { get; init; }

    internal List<string> AllNames() => [.. (Names ?? []).Prepend(Name).OfType<string>().Select(name => name.Trim())];
}

/// <param name="Changed">It was created or marked.</param>
/// <param name="HasFixedAddress">It has never run, and its seed would give it the address of its original.</param>
public sealed record CloneReply(DefinitionReply Guest, bool Changed, bool HasFixedAddress)
{
    /// <summary>False if the guest existed already.</summary>
    public bool IsNew { get; init; }
}

/// <summary>Renames a stopped guest, together with the disks and files that are named after it.</summary>
public sealed record RenameGuestRequest(string Name) : GuestRequest;

/// <param name="Disks">Also deletes its writable disks, except those that another guest uses.</param>
/// <param name="Confirmed">The ids of the disks that the user has seen. If the guest has others, its disks are not deleted.</param>
/// <param name="Force">Deletes the disks although the guest has unsaved edits, or a host does not answer.</param>
public sealed record DeleteGuestRequest(bool Disks = false, IReadOnlyList<string>? Confirmed = null, bool? Force = null) : GuestRequest;

/// <summary>Claims a guest for a restore in place, which runs in a command, for as long as this request stays open.</summary>
public sealed record HoldGuestRequest(Guid Attempt) : GuestRequest;

/// <summary>H35: an operation that has a guest to itself.</summary>
/// <param name="Attempt">Differs for each repetition. The request ids of the operation's steps contain it.</param>
/// <param name="Command">The operation as a command of <c>spm</c>.</param>
/// <param name="Domain">The UUID of the domain whose node on <paramref name="Host"/> runs the task.</param>
/// <param name="Task">Null once the task has ended without knowing the outcome of its last step.</param>
/// <param name="Copy">The name of a single clone. It only reads the guest, so others with other names may run beside it.</param>
public sealed record GuestClaim(string Kind, Guid Attempt, string Command, string Host, string Domain, string? Task, string? Copy = null);

/// <inheritdoc cref="SnapshotDiskRequest"/>
public sealed record SnapshotGuestRequest(string Name, string Quiesce = "try") : GuestRequest;

/// <summary>Gives a stopped guest the disks, definition, UEFI variables and TPM of a snapshot. Newer snapshots are lost.</summary>
/// <param name="DropInternalSnapshots">Confirms the loss of the internal (qcow2) snapshots of the newer volumes.</param>
public sealed record RevertGuestRequest(string Snapshot, bool? DropInternalSnapshots = null) : GuestRequest;

/// <inheritdoc cref="DeleteSnapshotRequest"/>
public sealed record DeleteGuestSnapshotRequest(
    string Snapshot, bool Pull = false, long BytesPerSecond = 0, bool? DropInternalSnapshots = null) : GuestRequest;

/// <summary>A registered guest, with its disks in all domains.</summary>
/// <param name="Snapshots">Newest first.</param>
/// <param name="Unfit">Why a running host could not start the guest, by the host's name.</param>
public sealed record GuestInfoReply(
    DefinitionReply Guest, IReadOnlyList<GuestDriveReply> Drives, IReadOnlyList<GuestSnapshotReply> Snapshots,
    IReadOnlyDictionary<string, string> Unfit)
{
    /// <summary>Null unless the guest is running, and its host has answered.</summary>
    public GuestRunReply? Run { get; init; }

    /// <summary>The command that opens the console of a running guest.</summary>
    public string? Console { get; init; }
}

/// <summary>What a running guest has now. Its definition may give it more or less at its next start.</summary>
/// <param name="Macs">The MAC addresses of its network cards.</param>
/// <param name="Agent"><c>answered</c>, <c>silent</c>, or <c>absent</c> if no guest agent is connected.</param>
/// <param name="Addresses">The IP addresses that the agent reports, without those of the loopback and the link.</param>
public sealed record GuestRunReply(
    string Name, Guid Uuid, string Host, long MemoryBytes, int Cpus, IReadOnlyList<string> Macs, string Agent,
    IReadOnlyList<string> Addresses)
{
    public const string Answered = "answered", Silent = "silent", Absent = "absent";

    /// <summary><c>serial</c> or <c>display</c>; null if it has neither.</summary>
    public string? ConsoleKind { get; init; }
}

/// <param name="Disk">The id of the pool's disk.</param>
/// <param name="Name">The disk's name.</param>
public sealed record GuestDriveReply(string Target, string Disk, string? Name, bool ReadOnly)
{
    /// <summary>Null if no domain that answers has the disk.</summary>
    public string? Domain { get; init; }

    public long? SizeBytes { get; init; }

    /// <inheritdoc cref="DiskSummary.UsedBytes"/>
    public long? UsedBytes { get; init; }
}

/// <param name="State">
/// <c>complete</c> · <c>disks only</c>: a revert keeps the definition and firmware state · <c>incomplete</c>: a disk lacks the snapshot.
/// </param>
/// <param name="Disks">The names of the disks that have it.</param>
public sealed record GuestSnapshotReply(string Name, DateTimeOffset Taken, string State, IReadOnlyList<string> Disks)
{
    public const string Complete = "complete", DisksOnly = "disks only", Incomplete = "incomplete";
}

/// <summary>What a guest's record says about one of its snapshots.</summary>
/// <param name="Disks">
/// By the id of each disk: the latest time that its snapshot can show. A later one only has the same name. Null while the snapshot is
/// being taken.
/// </param>
/// <param name="Steps">While it is being taken under a claim: the request ids with which the disks get their snapshots.</param>
public sealed record SnapshotEntry(
    string Name, DateTimeOffset Taken, IReadOnlyDictionary<string, DateTimeOffset>? Disks, IReadOnlyList<string>? Steps = null);

/// <summary>A guest as its record describes it. It has neither XML nor firmware state.</summary>
/// <param name="Snapshots">Oldest first.</param>
/// <param name="IsDefinedHere">libvirt on the node's host has a definition of the guest.</param>
public sealed record GuestRecordReply(
    DefinitionReply Guest, IReadOnlyList<GuestDriveReply> Drives, IReadOnlyList<SnapshotEntry> Snapshots, bool IsDefinedHere)
{
    /// <summary>Changes with each start.</summary>
    public Guid Run { get; init; }

    /// <summary>The hosts that have defined a guest which has no host yet.</summary>
    public IReadOnlyList<string>? DefinedOn { get; init; }

    /// <summary>Null if the record cannot have claims, because it is damaged or its domain's pool version is below 3.</summary>
    public IReadOnlyList<GuestClaim>? Claims { get; init; }

    /// <summary>True if the node was asked to save the guest's edits, and some remain.</summary>
    public bool? HasEdits { get; init; }
}

/// <summary>The guests of one host, and its room for further ones.</summary>
/// <param name="Guests">The number of guests that its libvirt runs.</param>
/// <param name="UsedBytes">Their memory.</param>
/// <param name="FreeBytes">The memory that further guests may have. It is negative on a host that is overcommitted.</param>
/// <param name="FreeHugeBytes">The same for guests with huge pages.</param>
public sealed record HostLoadReply(int Guests, long UsedBytes, long FreeBytes, long FreeHugeBytes, bool HasLibvirt)
{
    /// <summary>Why the host could not start the guest that the request has named.</summary>
    public string? Lack { get; init; }

    /// <summary>H24: why only an admin may start guests there.</summary>
    public string? Objection { get; init; }

    /// <summary>An operator may start the named guest there despite the objection, because libvirt has its definition.</summary>
    public bool? AdmitsOperator { get; init; }
}

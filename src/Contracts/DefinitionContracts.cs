namespace OvirtSpm.Contracts;

/// <summary>A libvirt guest whose definition and firmware state are stored in the domain.</summary>
/// <param name="Volume">Its guest volume.</param>
/// <param name="State">
/// <c>running</c>, <c>stopped</c>, <c>saved</c> (its host has its memory), <c>stopping</c>, <c>interrupted</c> (it should run, and is or
/// may be down), <c>moving</c> or <c>damaged</c>.
/// </param>
/// <param name="Host">The host that runs it, or ran it last.</param>
/// <param name="Revision">Changes with the definition.</param>
/// <param name="Disks">The ids of its writable disks, which are their image UUIDs except for branches.</param>
public sealed record DefinitionReply(
    string Name, Guid Uuid, string Volume, string State, string? Host, string? Revision, IReadOnlyList<string> Disks)
{
    public const string Running = "running", Stopped = "stopped", Interrupted = "interrupted", Moving = "moving", Damaged = "damaged";

    public const string Stopping = "stopping", Saved = "saved";

    /// <summary>Only in the list with <c>all=true</c>, and in a guest's description, whose state is the verdict's.</summary>
    public VerdictReply? Verdict { get; init; }

    /// <summary>True for a guest that a host only watches. It has no UUID, and its disks are volumes.</summary>
    public bool? Unregistered { get; init; }

    /// <summary>What the storage shows, as one of <see cref="GuestStates"/>; null if <see cref="State"/> is as exact.</summary>
    internal string? Standing { get; init; }

    /// <summary><c>running</c> or <c>stopped</c>: what the guest should be doing.</summary>
    public string? Wanted { get; init; }

    /// <summary>
    /// How the last run of a wanted guest has ended: <c>crashed</c>, <c>rebooted</c>, <c>with-host</c>, <c>saved</c> or <c>unknown</c>.
    /// </summary>
    public string? Down { get; init; }

    /// <summary>True if <c>virsh save</c> has saved it, so that only <c>virsh restore</c> resumes it, and otherwise null.</summary>
    public bool? HasSaveFile { get; init; }

    /// <summary>In the list: what has happened to a guest that is not as it is wanted.</summary>
    public string? Reason { get; init; }

    /// <summary>Whether it starts at the boot of <see cref="Host"/>.</summary>
    public bool? Autostart { get; init; }

    /// <inheritdoc cref="GuestSettingsRequest.Order"/>
    public int? Order { get; init; }

    /// <summary>The hosts on which it may start; null for all, and empty if the host of its devices is unknown.</summary>
    public IReadOnlyList<string>? Hosts { get; init; }

    /// <summary>True if the SPM keeps it running, and otherwise null.</summary>
    public bool? Restart { get; init; }

    /// <summary>The memory that its definition gives it.</summary>
    public long? MemoryBytes { get; init; }

    /// <summary>The number of processors that its definition gives it.</summary>
    public int? Cpus { get; init; }

    /// <summary>The MAC addresses in its definition; null for none.</summary>
    public IReadOnlyList<string>? Macs { get; init; }

    /// <summary>True if its memory is in huge pages, and otherwise null.</summary>
    public bool? HugePages { get; init; }

    /// <summary>The host from which an evacuation or a restart has taken it.</summary>
    public string? Home { get; init; }

    /// <summary>True if an evacuation has stopped it, so that the return of its host's guests starts it, and otherwise null.</summary>
    public bool? AwaitsReturn { get; init; }

    /// <summary>A file or device on its host that has data of the guest which the pool lacks.</summary>
    public string? Outside { get; init; }

    /// <summary>The command that completes an interrupted revert, rename or deletion. The guest cannot start until then.</summary>
    public string? Unfinished { get; init; }

    /// <summary>In the reply to a request that can be repeated: whether it has changed anything.</summary>
    public bool? Changed { get; init; }

    /// <summary>What the user should know about the request's result.</summary>
    public IReadOnlyList<string>? Warnings { get; init; }

    /// <summary>The archives on the node's host with the definitions and firmware state that the request has replaced.</summary>
    public IReadOnlyList<string>? Kept { get; init; }

    /// <summary>Sets <see cref="Changed"/> by comparing the definitions and the settings.</summary>
    /// <param name="before">Null if the guest was not registered.</param>
    internal DefinitionReply ComparedWith(DefinitionReply? before) => this with
    {
        Changed = before is null || Revision != before.Revision || !HostWords(Hosts).SequenceEqual(HostWords(before.Hosts))
            || (Restart, Autostart, Order, Home) != (before.Restart, before.Autostart, before.Order, before.Home),
    };

    /// <summary>The words that stand for <see cref="Hosts"/> in a list.</summary>
    internal static IReadOnlyList<string> HostWords(IReadOnlyList<string>? hosts) => hosts is [] ? ["none"] : hosts ?? ["all"];
}

/// <summary>Stores a guest in the domain of its first disk, or updates its definition.</summary>
/// <param name="Xml">The definition; by default, that of libvirt on the node's host.</param>
/// <param name="Restart">Sets or removes the mark for restarts; by default, it stays.</param>
public sealed record RegisterGuestRequest(string? Xml = null, bool? Restart = null);

/// <summary>Creates, renames or deletes a guest volume. Only nodes send this request.</summary>
/// <param name="Name">The guest's name; null deletes the volume.</param>
public sealed record GuestVolumeRequest(Guid Volume, Guid Guest, string? Name) : IPoolRequest<VolumeReply>
{
    /// <summary>Gives the existing volume that name.</summary>
    public bool? Renames { get; init; }
}

/// <param name="Index">The guest's position in <see cref="DefinitionStep.Sources.Definitions"/>.</param>
public sealed record GuestSourcesReply(int Index, IReadOnlyList<DiskSourceReply> Disks);

public sealed record DefinitionStepReply(
    DefinitionReply? Guest = null, byte[]? Data = null, IReadOnlyList<string>? Names = null, IReadOnlyList<DiskSourceReply>? Disks = null,
    DiskUseReply? Use = null)
{
    public IReadOnlyList<GuestUserReply>? Users { get; init; }

    public IReadOnlyList<StoredGuestReply>? Records { get; init; }

    /// <summary>The disks of many guests. A guest whose disks could not be resolved is left out.</summary>
    public IReadOnlyList<GuestSourcesReply>? Sources { get; init; }

    /// <summary>What an exported archive lacks.</summary>
    public IReadOnlyList<string>? Warnings { get; init; }

    /// <summary>The volumes are as the guest's last run on this host has left them.</summary>
    public bool? RanLast { get; init; }

    public IReadOnlyList<DiskHolder>? Holders { get; init; }

    /// <summary>The hosts that are fenced or confirmed dead.</summary>
    public IReadOnlyList<string>? Gone { get; init; }
}

/// <param name="Host">The host that runs the guest, or ran it last.</param>
/// <param name="Memory">Where that host has its saved memory: <c>managed</c>, <c>file</c> or <c>discarded</c>.</param>
public sealed record StoredGuestReply(string Xml, string? Host, string? Memory = null);

/// <summary>A guest that depends on a domain, as one host sees it.</summary>
/// <param name="Disks">The pool's disks in its record, in libvirt's definition, and in its running or saved state.</param>
public sealed record GuestUserReply(string Name, Guid Uuid, IReadOnlyList<UsedDiskReply> Disks)
{
    public const string Defined = "defined", Running = "running", Saved = "saved";

    public bool IsRegistered { get; init; }

    /// <summary>This domain has its record.</summary>
    public bool IsStoredHere { get; init; }

    /// <summary>The host that runs the registered guest, or ran it last.</summary>
    public string? Host { get; init; }

    /// <summary><c>defined</c>, <c>running</c> or <c>saved</c>; null if this host's libvirt does not have the guest.</summary>
    public string? Libvirt { get; init; }

    /// <inheritdoc cref="DefinedGuestReply.SavedOn"/>
    public string? SavedOn { get; init; }

    /// <inheritdoc cref="DefinedGuestReply.HasTpm"/>
    public bool? HasTpm { get; init; }

    /// <summary>The targets of its writable disks that are in no shared domain; null for none.</summary>
    public IReadOnlyList<string>? LocalDisks { get; init; }

    /// <inheritdoc cref="DefinedGuestReply.HasGenerationId"/>
    public bool? HasGenerationId { get; init; }
}

/// <param name="Volume">The volume that the guest opens; null if it is not in this domain.</param>
public sealed record UsedDiskReply(string Target, bool ReadOnly, string? Volume);

/// <param name="Portable">The disk element that names the disk by its image UUID.</param>
/// <param name="Local">The disk element with this host's paths.</param>
/// <param name="Writer">Another host that has the disk active for writing, if the request named a guest.</param>
public sealed record DiskSourceReply(string Target, string Portable, string Local, string? Writer = null)
{
    /// <summary>The volume that a start would use.</summary>
    public string? Volume { get; init; }
}

/// <param name="Writes">This host is the writer of the guest's disks.</param>
/// <param name="Runs">The guest's CPUs are running.</param>
/// <param name="Leaves">The guest is migrating to another host.</param>
/// <param name="Status">QEMU's run state; null if the node does not reach it.</param>
/// <param name="Hold">Why a paused guest must not be resumed.</param>
public sealed record DiskUseReply(bool Writes, bool Runs, bool Leaves, string? Status = null, string? Hold = null)
{
    public const string Superseded = "another host has had its disks since, so its memory may not match them";

    public const string Elsewhere = "another host has its disks. If it runs there, remove this copy with 'virsh destroy'";

    /// <summary>The disks are files, whose I/O the node cannot hold.</summary>
    public bool AreFiles { get; init; }

    /// <summary>A migration has left a disk on another host for good.</summary>
    public bool IsLost { get; init; }

    /// <summary>R65: null unless the host has lost this domain. The guests that use it; an empty UUID is another program.</summary>
    public IReadOnlyList<Guid>? LostWith { get; init; }

    /// <summary>The id of the live task that is running on the guest.</summary>
    public string? Task { get; init; }
}

using System.Text.Json.Serialization;

namespace OvirtSpm.Contracts;

/// <summary>A request about a registered guest from the hook, a command or another domain's node on the same host.</summary>
/// <param name="Guest">The guest's name or UUID.</param>
[JsonPolymorphic(TypeDiscriminatorPropertyName = "action")]
[JsonDerivedType(typeof(Find), "find")]
[JsonDerivedType(typeof(Register), "register")]
[JsonDerivedType(typeof(Unregister), "unregister")]
[JsonDerivedType(typeof(Define), "define")]
[JsonDerivedType(typeof(SetDisk), "setDisk")]
[JsonDerivedType(typeof(Begin), "begin")]
[JsonDerivedType(typeof(Arrive), "arrive")]
[JsonDerivedType(typeof(End), "end")]
[JsonDerivedType(typeof(Export), "export")]
[JsonDerivedType(typeof(CheckVacancy), "checkVacancy")]
[JsonDerivedType(typeof(Restore), "restore")]
[JsonDerivedType(typeof(Sources), "sources")]
[JsonDerivedType(typeof(Use), "use")]
[JsonDerivedType(typeof(Leave), "leave")]
[JsonDerivedType(typeof(Stay), "stay")]
[JsonDerivedType(typeof(Receive), "receive")]
[JsonDerivedType(typeof(Drop), "drop")]
[JsonDerivedType(typeof(Users), "users")]
[JsonDerivedType(typeof(Records), "records")]
[JsonDerivedType(typeof(BeginRollback), "beginRollback")]
[JsonDerivedType(typeof(EndRollback), "endRollback")]
[JsonDerivedType(typeof(ProbeDisk), "probeDisk")]
[JsonDerivedType(typeof(ReleaseDisk), "releaseDisk")]
[JsonDerivedType(typeof(RanLast), "ranLast")]
[JsonDerivedType(typeof(CheckStart), "checkStart")]
[JsonDerivedType(typeof(Holders), "holders")]
[JsonDerivedType(typeof(Renewing), "renewing")]
[JsonDerivedType(typeof(Peek), "peek")]
public abstract record DefinitionStep(string Guest)
{
    /// <summary>The node must not pass the request to another domain.</summary>
    public bool Direct { get; init; }

    /// <summary>Unregisters a guest even if it has snapshots, or its rollback is incomplete. Every step has this field.</summary>
    public bool Force { get; init; }

    /// <inheritdoc cref="RecordStep.Attempt"/>
    public Guid? Attempt { get; init; }

    internal bool OnlyReads =>
        this is Find or CheckVacancy or Sources or Use or Users or Records or RanLast or CheckStart or Holders or Renewing or Peek;

    /// <summary>Only a step that registers or removes a guest is an event. The others are parts of another operation.</summary>
    internal bool IsEvent => this is Register or Unregister or Restore or Receive or Drop or BeginRollback or EndRollback;

    /// <summary>Describes the guest if it is registered, and publishes its XML.</summary>
    public sealed record Find(string Guest) : DefinitionStep(Guest);

    public sealed record Register(string Guest, string? Xml = null, bool? Restart = null) : DefinitionStep(Guest);

    public sealed record Unregister(string Guest) : DefinitionStep(Guest);

    /// <summary>Defines the guest in this host's libvirt.</summary>
    public sealed record Define(string Guest) : DefinitionStep(Guest);

    /// <summary>Stores the guest's disk element with the one target in <c>Names</c>, or removes it.</summary>
    public sealed record SetDisk(string Guest, IReadOnlyList<string> Names) : DefinitionStep(Guest);

    /// <summary>The guest has its disks and is about to boot here.</summary>
    public sealed record Begin(string Guest, string Xml) : DefinitionStep(Guest);

    /// <summary>The guest is about to migrate here.</summary>
    public sealed record Arrive(string Guest, string Xml) : DefinitionStep(Guest);

    /// <summary>The guest's QEMU has exited, and its disks are still attached.</summary>
    public sealed record End(string Guest) : DefinitionStep(Guest);

    /// <summary>Returns the guest's archive for a backup.</summary>
    public sealed record Export(string Guest) : DefinitionStep(Guest);

    /// <summary>Fails unless a guest with this XML's name and UUID could be restored.</summary>
    public sealed record CheckVacancy(string Guest, string Xml) : DefinitionStep(Guest);

    /// <summary>Registers the guest in an archive.</summary>
    public sealed record Restore(string Guest, byte[] Data) : DefinitionStep(Guest);

    /// <summary>Resolves the disk elements that belong to this domain, in one guest's XML or in that of many.</summary>
    /// <param name="Guest">Empty, unless each disk should also name another host that writes to it.</param>
    public sealed record Sources(string Guest, string? Xml = null, IReadOnlyList<string>? Definitions = null) : DefinitionStep(Guest);

    /// <summary>Reports how the guest uses this domain's disks on this host.</summary>
    public sealed record Use(string Guest) : DefinitionStep(Guest);

    /// <summary>Freezes the guest volume for a move, and returns its record.</summary>
    public sealed record Leave(string Guest) : DefinitionStep(Guest);

    /// <summary>Undoes <see cref="Leave"/>.</summary>
    public sealed record Stay(string Guest) : DefinitionStep(Guest);

    /// <summary>Stores the record of a guest volume that is moving here.</summary>
    public sealed record Receive(string Guest, byte[] Data) : DefinitionStep(Guest);

    /// <summary>Deletes a guest volume that has moved.</summary>
    public sealed record Drop(string Guest) : DefinitionStep(Guest);

    /// <summary>Lists the guests that have a disk or their record in this domain, or only the users of these volumes.</summary>
    public sealed record Users(string Guest, IReadOnlyList<string>? Names = null) : DefinitionStep(Guest);

    /// <summary>Returns the definitions that this domain stores, without the devices that are not disks.</summary>
    public sealed record Records(string Guest) : DefinitionStep(Guest);

    /// <summary>Keeps a stopped guest's record, and blocks its starts while its disks are restored from an archive.</summary>
    public sealed record BeginRollback(string Guest, byte[] Data) : DefinitionStep(Guest);

    /// <summary>Replaces the record with that archive, and allows starts again.</summary>
    public sealed record EndRollback(string Guest, byte[] Data) : DefinitionStep(Guest);

    /// <summary>Attaches one disk for writing and detaches it again, which proves that no other host writes to it.</summary>
    public sealed record ProbeDisk(string Guest, IReadOnlyList<string> Names) : DefinitionStep(Guest);

    /// <summary>Removes unplugged disks from the guest's run. It fails for the last one.</summary>
    public sealed record ReleaseDisk(string Guest, IReadOnlyList<Guid> Names) : DefinitionStep(Guest);

    /// <summary>Compares top volumes with the guest's last run here. It returns this host's name, unless there was no such run.</summary>
    public sealed record RanLast(string Guest, IReadOnlyList<string> Names) : DefinitionStep(Guest);

    /// <summary>Fails if a restart or an autostart must not attach the guest's disks.</summary>
    public sealed record CheckStart(string Guest) : DefinitionStep(Guest);

    /// <summary>Lists the other hosts that have the XML's disks in this domain, after an attempt to fence one if that is ordered.</summary>
    public sealed record Holders(string Guest, string Xml, FenceOrder? Fence = null) : DefinitionStep(Guest);

    /// <summary>Lists the hosts that renew their host ids in this domain, and those that are fenced or confirmed dead.</summary>
    public sealed record Renewing(string Guest) : DefinitionStep(Guest);

    /// <summary>Returns the start of the one volume in <c>Names</c>. Unlike a download, that works while guests are using it.</summary>
    public sealed record Peek(string Guest, IReadOnlyList<string> Names) : DefinitionStep(Guest)
    {
        /// <summary>Enough for the files of a cloud-init seed.</summary>
        public const int MostBytes = 4 << 20;
    }
}

using System.Xml.Linq;

namespace OvirtSpm.Guests.Host;

/// <summary>Which XML of a domain a change applies to.</summary>
enum DomainPart
{
    Running,
    Stored,
}

/// <summary>Port: the domains of this host's libvirt, and their guest agents.</summary>
/// <remarks>A call throws a <see cref="Refusal"/> if libvirt rejects it. No call is allowed while libvirt waits for the hook.</remarks>
interface ILibvirtDomains
{
    bool IsReachable { get; }

    /// <summary>The prefix of libvirt's paths, for <see cref="LibvirtFiles"/>.</summary>
    string Root { get; }

    /// <summary>libvirt's files are private to root.</summary>
    bool CanReadFiles { get; }

    Task<IReadOnlyList<string>> NamesAndUuidsAsync();

    /// <summary>The stored definition with its passwords, or that of a running transient domain.</summary>
    /// <param name="guest">A name or UUID.</param>
    Task<DomainXml> DefinitionAsync(string guest);

    /// <returns>The stored definition; null for a transient domain.</returns>
    Task<DomainXml?> StoredAsync(Guid guest);

    /// <summary>The XML of the running guest with its passwords, or the definition of a stopped one.</summary>
    /// <param name="guest">A name or UUID.</param>
    Task<DomainXml> CurrentAsync(string guest);

    Task<bool> HasManagedSaveAsync(Guid guest);

    /// <summary>Deletes the guest's managed save, if it has one.</summary>
    Task DiscardMemoryAsync(Guid guest);

    Task DefineAsync(DomainXml domain);

    /// <summary>Removes a definition, and leaves its NVRAM.</summary>
    Task UndefineAsync(Guid guest);

    /// <summary>The same for a guest that is being deleted: libvirt's snapshots and checkpoints go too.</summary>
    Task UndefineWithSnapshotsAsync(Guid guest);

    Task StartAsync(Guid guest);

    Task ResumeAsync(Guid guest);

    /// <summary>Kills the guest's QEMU.</summary>
    Task DestroyAsync(Guid guest);

    /// <summary>Sends SIGKILL to the guest's QEMU without libvirt, which then logs a crash.</summary>
    /// <returns>False if the QEMU runs, and has not got the signal.</returns>
    bool TryKill(Guid guest, string name);

    /// <summary>Presses the guest's power button.</summary>
    Task ShutDownAsync(Guid guest);

    Task SetAutostartAsync(Guid guest, bool isOn);

    /// <param name="content">The entry's text or attributes. Null removes it.</param>
    Task SetMetadataAsync(Guid guest, DomainPart part, XName entry, object? content);

    Task AttachAsync(Guid guest, DomainPart part, XElement disk);

    /// <summary>Replaces the drive that has the same target.</summary>
    Task UpdateAsync(Guid guest, DomainPart part, XElement disk);

    /// <summary>Replaces drives of the stored definition. The node's other changes of its drives wait meanwhile.</summary>
    /// <param name="corrections">Returns the new elements for the definition as it is.</param>
    Task CorrectAsync(Guid guest, Func<DomainXml, IEnumerable<XElement>> corrections);

    /// <summary>Replaces drives in the definitions that belong to the domain's internal snapshots.</summary>
    /// <param name="replacement">Returns the new element, or null to keep the drive.</param>
    Task UpdateSnapshotsAsync(Guid guest, Func<DomainDisk, XElement?> replacement) => Task.CompletedTask;

    /// <summary>Removes a disk, or ejects the medium of a CD-ROM drive. A running guest may keep its disk without an error.</summary>
    Task DetachAsync(Guid guest, DomainPart part, DomainDisk drive);

    /// <summary>Starts copying a running guest's disk to an image that exists already.</summary>
    Task MirrorAsync(Guid guest, string target, XElement copy);

    /// <summary>Switches a disk to its finished copy.</summary>
    Task PivotAsync(Guid guest, string target);

    /// <summary>Asks the guest agent to freeze all file systems.</summary>
    Task FreezeAsync(Guid guest);

    Task ThawAsync(Guid guest);

    /// <summary>Asks the guest agent for its network interfaces, and returns libvirt's typed parameters, one on each line.</summary>
    Task<string> InterfacesAsync(Guid guest);
}

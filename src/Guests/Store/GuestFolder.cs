using System.Text;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Store;

/// <summary>This host's files about registered guests. The nodes of all its domains share them.</summary>
/// <remarks><code>
/// NAME.xml        the definition with this host's paths, for Pacemaker
/// .UUID.run       this host's part in the guest's last run here
/// .UUID.end       how that run has ended, until the record has it
/// .UUID.autostart whether libvirt's flag was set when the node last looked
/// .DOMAIN.boot    the last boot for which that domain's node has handled autostart
/// kept/           the archives of <see cref="KeptGuests"/>
/// .UUID.defined   the fingerprint of libvirt's definition directly after the node wrote it
/// .UUID.renamed   a <see cref="Definitions.RenameNote"/>
/// .ID.double      a mark of <see cref="Runs.DoubleMarks"/>
/// </code></remarks>
/// <param name="PrivateRoot">The prefix of libvirt's paths while the node has no libvirt; empty for the host's services.</param>
/// <param name="MayUseLibvirt">A node with any state directory can serve libvirt's hook, and must then use libvirt's own files.</param>
sealed record GuestFolder(string Location, string PrivateRoot, bool MayUseLibvirt = false)
{
    public ILibvirtDomains Libvirt { get; init; } = new VirshDomains(MayUseLibvirt);

    public bool HasLibvirt => Libvirt.IsReachable;

    /// <summary>The prefix of libvirt's paths. The directory that is tested outlasts a restart of libvirt, unlike its sockets.</summary>
    public string Root => MayUseLibvirt && Directory.Exists(LibvirtFiles.RunningFolder("")) ? "" : PrivateRoot;

    public IEnumerable<string> Published =>
        Directory.Exists(Location) ? Directory.GetFiles(Location, "*.xml").Select(file => Path.GetFileName(file)[..^4]) : [];

    /// <summary>H28: the other program that manages this host's guests; null if there is none.</summary>
    /// <remarks>The stored configuration also shows a Pacemaker that has yet to start.</remarks>
    public string? Manager
    {
        get
        {
            if (Directory.Exists($"{Root}/etc/pve"))
            {
                return "Proxmox VE";
            }
            var configuration = $"{Root}/var/lib/pacemaker/cib/cib.xml";
            var hasGuests = File.Exists(configuration)
                && File.ReadAllText(configuration).Contains("type=\"VirtualDomain\"", StringComparison.Ordinal);
            return hasGuests ? "Pacemaker" : null;
        }
    }

    public string DefinitionOf(string name) => LibvirtFiles.DefinitionFile(Root, name);

    /// <summary>Whether the guest has a QEMU on this host. libvirt is not asked, because it may be waiting for the hook.</summary>
    public bool HasProcess(string name) => LibvirtFiles.HasPid(Root, name);

    /// <summary>The notes that the hook and this host's nodes keep about starts. A reboot removes them.</summary>
    public string StartNotes => $"{Root}/run/libvirt/spm";

    /// <summary>Whether the last start has not got as far as a running QEMU. The hook's script keeps this file.</summary>
    public bool IsStarting(string name) => File.Exists($"{StartNotes}/{name}.starting");

    /// <summary>Whether libvirt has another guest with this name, which then owns the NVRAM's default path.</summary>
    public bool HasNamesake(DomainXml guest) => LibvirtFiles.TryRead(DefinitionOf(guest.Name)) is { } defined && defined.Uuid != guest.Uuid;

    /// <summary>Finds a guest of another name that has the same NVRAM file. A renamed guest keeps the path of its former name.</summary>
    public string? FindNvramSharer(DomainXml guest)
    {
        if (FirmwareFiles.Of(guest, Root).Nvram is not { } path)
        {
            return null;
        }
        return FindNvramUser(LibvirtFiles.Read(Root).Select(one => one.Domain), guest, path);
    }

    /// <summary>The same among the registered guests of all hosts.</summary>
    public string? FindRegisteredNvramSharer(DomainXml guest) =>
        FirmwareFiles.Of(guest, Root).Nvram is { } path ? FindNvramUser(LibvirtFiles.In(Location, "*.xml"), guest, path) : null;

    string? FindNvramUser(IEnumerable<DomainXml> all, DomainXml guest, string path) => all.FirstOrDefault(
        other => other.Uuid != guest.Uuid && other.Name != guest.Name && FirmwareFiles.Of(other, Root).Nvram == path)?.Name;

    /// <summary>H11: one guest's variables would be stored as the other's.</summary>
    public void RefuseSharedNvram(DomainXml guest)
    {
        if (FindNvramSharer(guest) is not { } other)
        {
            return;
        }
        // The file belongs to the guest that was renamed. The other one has merely got the path from its name.
        var path = FirmwareFiles.Of(guest, "").Nvram!;
        var owner = Path.GetFileName(path).StartsWith($"{other}_VARS.", StringComparison.Ordinal) ? guest.Name : other;
        throw Refusal.Conflict($"guest '{guest.Name}' would share its UEFI variables with guest '{other}' on this host: {path}. Move that "
            + $"file, and put its new path into <nvram> with 'virsh edit {Shell.Domain(owner)}'. Register a registered guest again.");
    }

    public bool HasAutostart(string name) => File.Exists(LibvirtFiles.AutostartLink(Root, name));

    public bool HasManagedSave(string name) => File.Exists(LibvirtFiles.SaveFile(Root, name));

    /// <summary>Whether libvirt has snapshots or checkpoints of its own, which go with the definition.</summary>
    public bool HasLibvirtSnapshots(string name) =>
        HasFiles(LibvirtFiles.SnapshotFolder(Root, name)) || HasFiles(LibvirtFiles.CheckpointFolder(Root, name));

    static bool HasFiles(string path) => Directory.Exists(path) && Directory.EnumerateFiles(path).Any();

    /// <summary>H10: refuses a start for which no node has begun a run, if the guest is registered.</summary>
    public void RefuseRegistered(DomainXml starting)
    {
        if (PortableXml.RevisionOf(starting) is not null)
        {
            throw Refusal.Conflict($"guest '{starting.Name}' is registered, but its definition has no disk of the pool, or no node has "
                + "supplied its firmware state. Start this host's node, or upgrade it, and run "
                + $"'spm guest start {Shell.Name(starting.Name)}'.");
        }
        if (LibvirtFiles.In(Location, "*.xml").Find(published => published.Uuid == starting.Uuid) is { Name: var name })
        {
            throw Refusal.Conflict($"guest '{name}' is registered, but this definition has none of its disks in the pool, so it could "
                + $"run twice. Start it with 'spm guest start {Shell.Name(name)}'. If it is not registered any more, delete "
                + $"{Path.Combine(Location, name)}.xml.");
        }
    }

    public string? Read(string file) => Path.Combine(Location, file) is var path && File.Exists(path) ? File.ReadAllText(path) : null;

    /// <summary>The files are private, because a definition may contain passwords.</summary>
    public void Write(string file, string text)
    {
        if (Read(file) != text)
        {
            Directory.CreateDirectory(Location);
            FileReplacement.Write(Path.Combine(Location, file), Encoding.UTF8.GetBytes(text), PrivateFile.Mode, replace: true);
        }
    }

    public void Delete(string file) => File.Delete(Path.Combine(Location, file));

    /// <summary>Deletes the notes about a guest that does not exist any more.</summary>
    public void Forget(Guid guest)
    {
        foreach (var file in Directory.Exists(Location) ? Directory.GetFiles(Location, $".{guest}.*") : [])
        {
            File.Delete(file);
        }
    }
}

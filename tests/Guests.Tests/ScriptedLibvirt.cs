using System.Xml.Linq;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Host;
using OvirtSpm.Guests.Records;
using OvirtSpm.Guests.References;

namespace OvirtSpm.Guests.Tests;

/// <summary>A host's libvirt with its files, and at most one running domain. There is a crash point after each change.</summary>
sealed class ScriptedLibvirt(GuestWorld world, string root) : ILibvirtDomains
{
    /// <summary>A definition with this text is rejected.</summary>
    public const string Typo = "<memory unit=\"Gigs\">1</memory>";

    /// <summary>libvirt's id of the running domain.</summary>
    public const string RunningId = "28";

    readonly Dictionary<string, DomainXml> defined = [];

    public bool IsReachable { get; set; }

    public string Root => root;

    public bool CanReadFiles => true;

    /// <summary>libvirt's message if it refuses to plug a disk into the running guest.</summary>
    public string? PlugError { get; set; }

    /// <summary>The running guest ignores requests to release a disk.</summary>
    public bool KeepsDisks { get; set; }

    public ScriptedAgent Agent { get; } = new();

    public DomainXml? Running { get; private set; }

    public IReadOnlyCollection<DomainXml> Defined => defined.Values;

    public Task<IReadOnlyList<string>> NamesAndUuidsAsync() =>
        Task.FromResult<IReadOnlyList<string>>([.. Defined.SelectMany(domain => new[] { domain.Name, $"{domain.Uuid}" })]);

    /// <summary>Gets the name or UUID of each definition that is read, and may fail that call.</summary>
    public Action<string> BeforeRead { get; set; } = _ => { };

    public Task<DomainXml> DefinitionAsync(string guest)
    {
        BeforeRead(guest);
        return Task.FromResult(DomainXml.Parse($"{Find(guest).Root}"));
    }

    public async Task<DomainXml?> StoredAsync(Guid guest) =>
        Defined.Any(domain => domain.Uuid == guest) ? await DefinitionAsync($"{guest}") : null;

    public Task<DomainXml> CurrentAsync(string guest) =>
        Running is { } running && Names(running, guest) ? Task.FromResult(running) : DefinitionAsync(guest);

    public Task<bool> HasManagedSaveAsync(Guid guest) => Task.FromResult(LibvirtFiles.Saved(root).Exists(saved => saved.Uuid == guest));

    public Task DiscardMemoryAsync(Guid guest)
    {
        DeleteSave(Find($"{guest}").Name);
        return Task.CompletedTask;
    }

    public string SaveFileOf(string guest) => $"{root}/var/lib/libvirt/qemu/save/{guest}.save";

    /// <summary>As <c>virsh managedsave-remove</c>.</summary>
    public void DeleteSave(string guest)
    {
        if (File.Exists(SaveFileOf(guest)))
        {
            File.Delete(SaveFileOf(guest));
        }
    }

    public Task DefineAsync(DomainXml domain)
    {
        Define(domain);
        return world.StepAsync($"libvirt defines {domain.Name}");
    }

    public Task UndefineAsync(Guid guest)
    {
        var name = Find($"{guest}").Name;
        if (Directory.Exists(LibvirtFiles.SnapshotFolder(root, name)))
        {
            throw Refusal.Conflict("virsh refused: cannot delete inactive domain with 1 snapshots");
        }
        Undefine(name);
        return world.StepAsync("libvirt undefines a domain");
    }

    public Task UndefineWithSnapshotsAsync(Guid guest)
    {
        var name = Find($"{guest}").Name;
        Directory.CreateDirectory(LibvirtFiles.SnapshotFolder(root, name)).Delete(recursive: true);
        Directory.CreateDirectory(LibvirtFiles.CheckpointFolder(root, name)).Delete(recursive: true);
        return UndefineAsync(guest);
    }

    /// <summary>Calls the hook for a domain that libvirt is asked to start.</summary>
    public Func<DomainXml, Task> Hook { get; set; } = _ => Task.CompletedTask;

    public async Task StartAsync(Guid guest)
    {
        await Hook(Find($"{guest}"));
        Run(Find($"{guest}"));
    }

    /// <summary>Calls the hook for a domain whose QEMU has exited.</summary>
    public Func<DomainXml, Task> Release { get; set; } = _ => Task.CompletedTask;

    /// <summary>The running guest ignores its power button.</summary>
    public bool IgnoresButton { get; set; }

    /// <summary>libvirt would answer that no domain runs or starts.</summary>
    public bool IsIdle => IsReachable && !Directory.Exists($"{root}/run/libvirt/qemu") && !File.Exists(StartingMark);

    /// <summary>The hook's script keeps this file from the beginning of a start until QEMU runs.</summary>
    public string StartingMark => $"{root}/run/libvirt/spm/vm.starting";

    /// <summary>The run state of the running domain, as a session reports it.</summary>
    public string Status { get; set; } = "running";

    /// <summary>libvirt has closed the node's watch, and accepts no other.</summary>
    public bool IsSilent { get; set; }

    /// <summary>libvirt does not answer the polls of an open watch.</summary>
    public bool Hangs { get; set; }

    /// <summary>Runs when the power button is pressed, and may fail that call.</summary>
    public Action? OnButton { get; set; }

    public Task ResumeAsync(Guid guest)
    {
        Status = "running";
        return Task.CompletedTask;
    }

    public Task DestroyAsync(Guid guest) => Release(Exit("destroyed")!);

    public bool TryKill(Guid guest, string name)
    {
        if (Exit("crashed") is { } killed)
        {
            _ = Release(killed).ContinueWith(hook => hook.Exception, TaskContinuationOptions.ExecuteSynchronously);
        }
        return true;
    }

    public Task ShutDownAsync(Guid guest)
    {
        OnButton?.Invoke();
        return IgnoresButton ? Task.CompletedTask : Release(Exit()!);
    }

    public Task SetAutostartAsync(Guid guest, bool isOn)
    {
        var flag = $"{root}/etc/libvirt/qemu/autostart/{Find($"{guest}").Name}.xml";
        Write(flag, "");
        if (!isOn)
        {
            File.Delete(flag);
        }
        return Task.CompletedTask;
    }

    public Task SetMetadataAsync(Guid guest, DomainPart part, XName entry, object? content) =>
        ChangeAsync(guest, part, domain => MetadataEntries.Set(domain, entry, content));

    public Task AttachAsync(Guid guest, DomainPart part, XElement disk)
    {
        RefusePlug(part);
        return ChangeAsync(guest, part, domain => domain.Root.Element("devices")!.Add(new XElement(disk)));
    }

    public Task UpdateAsync(Guid guest, DomainPart part, XElement disk)
    {
        RefusePlug(part);
        return ChangeAsync(guest, part, domain => DriveOf(domain, new DomainDisk(disk).Target).ReplaceWith(new XElement(disk)));
    }

    public async Task CorrectAsync(Guid guest, Func<DomainXml, IEnumerable<XElement>> corrections)
    {
        foreach (var disk in corrections(await DefinitionAsync($"{guest}")))
        {
            await UpdateAsync(guest, DomainPart.Stored, disk);
        }
    }

    public Task DetachAsync(Guid guest, DomainPart part, DomainDisk drive)
    {
        if (part == DomainPart.Running && KeepsDisks)
        {
            return Task.CompletedTask;
        }
        return drive.IsCdrom
            ? ChangeAsync(guest, part, domain => DriveOf(domain, drive.Target).Elements("source").Remove())
            : ChangeAsync(guest, part, domain => DriveOf(domain, drive.Target).Remove());
    }

    public Task MirrorAsync(Guid guest, string target, XElement copy) => throw new NotSupportedException("Block jobs need QEMU.");

    public Task PivotAsync(Guid guest, string target) => throw new NotSupportedException("Block jobs need QEMU.");

    public Task FreezeAsync(Guid guest) => Agent.FreezeAsync();

    public Task ThawAsync(Guid guest) => Agent.ThawAsync();

    /// <summary>What each guest's agent answers to a query of its interfaces.</summary>
    public Func<Guid, Task<string>> Interfaces { get; set; } = _ => Task.FromResult("");

    public Task<string> InterfacesAsync(Guid guest) => Interfaces(guest);

    public void Define(DomainXml domain)
    {
        if ($"{domain.Root}".Contains("machine=\"q35\"") && domain.Disks.Any(disk => disk.Target == "hda"))
        {
            throw Refusal.Conflict("virsh refused: IDE controllers are unsupported for this machine type");
        }
        if ($"{domain.Root}".Contains(Typo) || Defined.Any(other => other.Name == domain.Name != (other.Uuid == domain.Uuid)))
        {
            throw Refusal.Conflict("virsh refused: the XML is invalid, or its name or UUID is in use");
        }
        defined[domain.Name] = domain;
        Write($"{root}/etc/libvirt/qemu/{domain.Name}.xml", $"{domain.Root}");
    }

    public void Undefine(string name)
    {
        if (defined.Remove(name))
        {
            File.Delete($"{root}/etc/libvirt/qemu/{name}.xml");
        }
    }

    public void Run(DomainXml domain)
    {
        Log(domain.Name, "starting up libvirt version: 9.0.0");
        DeleteSave(domain.Name);
        Running = PortableXml.Edit(domain, copy => copy.Root.SetAttributeValue("id", RunningId));
        // libvirt 9.0 escapes the name in this file's name only.
        var escaped = domain.Name.Replace("&", "&amp;").Replace("'", "&apos;").Replace("\"", "&quot;").Replace("<", "&lt;");
        Write($"{root}/run/libvirt/qemu/{escaped.Replace(">", "&gt;")}.pid", "1");
        Write($"{root}/run/libvirt/qemu/{domain.Name}.xml", $"<domstatus>{Running.Root}</domstatus>");
    }

    /// <param name="reason">libvirt's word for the end; null if its log is lost.</param>
    /// <returns>The domain that was running.</returns>
    public DomainXml? Exit(string? reason = "shutdown")
    {
        var ended = Running;
        if (ended is not null && reason is not null)
        {
            Log(ended.Name, $"shutting down, reason={reason}");
        }
        (Running, Status) = (null, "running");
        Directory.Delete($"{root}/run/libvirt/qemu", recursive: true);
        return ended;
    }

    /// <summary>A power cut ends the running domain, and empties <c>/run</c>.</summary>
    public void Reset()
    {
        (Running, Status) = (null, "running");
        Directory.CreateDirectory($"{root}/run").Delete(recursive: true);
    }

    public void Log(string guest, string line) =>
        Write($"{root}/var/log/libvirt/qemu/{guest}.log", $"2030-01-01 00:00:00.000+0000: {line}\n");

    public static void Write(string file, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        File.WriteAllText(file, text);
    }

    static bool Names(DomainXml domain, string guest) => domain.Name == guest || $"{domain.Uuid}" == guest;

    static XElement DriveOf(DomainXml domain, string target) => domain.Disks.Single(disk => disk.Target == target).Element;

    void RefusePlug(DomainPart part)
    {
        if (part == DomainPart.Running && PlugError is not null)
        {
            throw Refusal.Conflict($"virsh refused: {PlugError}");
        }
    }

    Task ChangeAsync(Guid guest, DomainPart part, Action<DomainXml> change)
    {
        if (part == DomainPart.Stored)
        {
            return DefineAsync(PortableXml.Edit(Find($"{guest}"), change));
        }
        if (Running?.Uuid == guest)
        {
            Run(PortableXml.Edit(Running, change));
        }
        return Task.CompletedTask;
    }

    DomainXml Find(string guest)
    {
        // virsh tries an id before a name.
        if (Running is not null && guest == RunningId)
        {
            return Running;
        }
        return Defined.FirstOrDefault(domain => Names(domain, guest))
            ?? throw Refusal.Conflict($"virsh refused: failed to get domain '{guest}'");
    }
}

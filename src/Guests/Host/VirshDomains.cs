using System.Collections.Concurrent;
using System.Xml.Linq;
using OvirtSpm.Coordination;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Host;

/// <summary>Reaches libvirt's domains through <see cref="Virsh"/>.</summary>
sealed class VirshDomains(bool mayUseLibvirt) : ILibvirtDomains
{
    /// <summary>libvirt has no conditional update, so whatever changes the drives of one stored definition takes turns.</summary>
    readonly ConcurrentDictionary<Guid, SemaphoreSlim> turns = [];

    public bool IsReachable => mayUseLibvirt && (File.Exists("/run/libvirt/libvirt-sock") || File.Exists("/run/libvirt/virtqemud-sock"));

    public string Root => "";

    public bool CanReadFiles => Environment.IsPrivilegedProcess;

    public async Task<IReadOnlyList<string>> NamesAndUuidsAsync() =>
        [.. (await Virsh.ListAsync()).SelectMany(domain => new[] { domain.Name, $"{domain.Uuid}" })];

    public async Task<DomainXml> DefinitionAsync(string guest) =>
        DomainXml.Parse(await Virsh.RunAsync("dumpxml", guest, "--inactive", "--security-info"));

    public async Task<DomainXml?> StoredAsync(Guid guest)
    {
        var persistent = await Virsh.ListPersistentAsync();
        return persistent.Contains($"{guest}", StringComparison.Ordinal) ? await DefinitionAsync($"{guest}") : null;
    }

    public async Task<DomainXml> CurrentAsync(string guest) => DomainXml.Parse(await Virsh.RunAsync("dumpxml", guest, "--security-info"));

    public Task<bool> HasManagedSaveAsync(Guid guest) => Virsh.HasManagedSaveAsync(guest);

    public Task DiscardMemoryAsync(Guid guest) => Virsh.RunAsync("managedsave-remove", $"{guest}");

    public Task DefineAsync(DomainXml domain) => EditAsync(domain.Uuid, DomainPart.Stored, () => Virsh.DefineAsync(domain));

    public Task UndefineAsync(Guid guest) => Virsh.RunAsync("undefine", $"{guest}", "--keep-nvram");

    public Task UndefineWithSnapshotsAsync(Guid guest) =>
        Virsh.RunAsync("undefine", $"{guest}", "--keep-nvram", "--snapshots-metadata", "--checkpoints-metadata");

    public Task StartAsync(Guid guest) => Virsh.RunAsync("start", $"{guest}");

    public Task ResumeAsync(Guid guest) => Virsh.RunAsync("resume", $"{guest}");

    public Task DestroyAsync(Guid guest) => Virsh.RunAsync("destroy", $"{guest}");

    public bool TryKill(Guid guest, string name)
    {
        if (LibvirtFiles.PidOf(Root, name) is not { } pid || ProcessIdentity.Of(pid) is not { } qemu)
        {
            return true;
        }
        // The pid file outlasts its QEMU while libvirt is stopped, and another process may have that pid.
        var isQemu = File.ReadAllText($"/proc/{pid}/cmdline").Contains($"\0-uuid\0{guest}\0", StringComparison.Ordinal);
        return !isQemu || qemu.Signal(Native.SIGKILL) || !qemu.IsAlive;
    }

    public Task ShutDownAsync(Guid guest) => Virsh.RunAsync("shutdown", $"{guest}");

    public Task SetAutostartAsync(Guid guest, bool isOn) => Virsh.RunAsync("autostart", $"{guest}", isOn ? [] : ["--disable"]);

    public Task SetMetadataAsync(Guid guest, DomainPart part, XName entry, object? content)
    {
        string[] change = content is null ? ["--remove"] : ["--key", "spm", $"--set={new XElement(entry.LocalName, content)}"];
        return Virsh.RunAsync("metadata", $"{guest}", [OptionOf(part), "--uri", entry.NamespaceName, .. change]);
    }

    public Task AttachAsync(Guid guest, DomainPart part, XElement disk) =>
        EditAsync(guest, part, () => Virsh.RunAsync("attach-device", $"{guest}", disk, OptionOf(part), "--file"));

    public Task UpdateAsync(Guid guest, DomainPart part, XElement disk) => EditAsync(guest, part, () => ReplaceAsync(guest, part, disk));

    public Task CorrectAsync(Guid guest, Func<DomainXml, IEnumerable<XElement>> corrections) =>
        EditAsync(guest, DomainPart.Stored, async () =>
        {
            foreach (var disk in corrections(await DefinitionAsync($"{guest}")))
            {
                await ReplaceAsync(guest, DomainPart.Stored, disk);
            }
        });

    public Task UpdateSnapshotsAsync(Guid guest, Func<DomainDisk, XElement?> replacement) =>
        VirshSnapshots.UpdateAsync(guest, replacement);

    public Task DetachAsync(Guid guest, DomainPart part, DomainDisk drive) => EditAsync(guest, part, () => drive.IsRemovable
        ? Virsh.RunAsync("change-media", $"{guest}", drive.Target, "--eject", OptionOf(part))
        : Virsh.RunAsync("detach-disk", $"{guest}", drive.Target, OptionOf(part)));

    public Task MirrorAsync(Guid guest, string target, XElement copy) =>
        Virsh.RunAsync("blockcopy", $"{guest}", copy, target, "--reuse-external", "--transient-job", "--xml");

    public Task PivotAsync(Guid guest, string target) => Virsh.RunAsync("blockjob", $"{guest}", target, "--pivot");

    public Task FreezeAsync(Guid guest) => Virsh.RunAsync("domfsfreeze", $"{guest}");

    public Task ThawAsync(Guid guest) => Virsh.RunAsync("domfsthaw", $"{guest}");

    public Task<string> InterfacesAsync(Guid guest) => Virsh.RunAsync("guestinfo", $"{guest}", "--interface");

    static string OptionOf(DomainPart part) => part == DomainPart.Running ? "--live" : "--config";

    static Task<string> ReplaceAsync(Guid guest, DomainPart part, XElement disk) =>
        Virsh.RunAsync("update-device", $"{guest}", disk, OptionOf(part), "--file");

    async Task EditAsync(Guid guest, DomainPart part, Func<Task> edit)
    {
        if (part == DomainPart.Running)
        {
            await edit();
            return;
        }
        using var turn = await turns.GetOrAdd(guest, _ => new SemaphoreSlim(1)).EnterAsync();
        await edit();
    }
}

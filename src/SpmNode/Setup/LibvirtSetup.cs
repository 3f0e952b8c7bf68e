using System.Xml.Linq;
using OvirtSpm.Guests.Attachments;
using OvirtSpm.Guests.Host;
using OvirtSpm.Guests.Live;
using OvirtSpm.Linux.Libvirt;
using static OvirtSpm.Contracts.Finding;

namespace OvirtSpm.SpmNode.Setup;

/// <summary>The files that connect a host's libvirt to its node: installs them, and checks them for <c>spm doctor</c>.</summary>
static class LibvirtSetup
{
    const string Hook = Domains.CommandContext.HookFile;
    const string Abstraction = "/etc/apparmor.d/abstractions/libvirt-qemu";
    const string Rules = Abstraction + ".d/ovirt-spm", LocalRules = "/etc/apparmor.d/local/abstractions/libvirt-qemu";
    const string Include = "include if exists <abstractions/libvirt-qemu.d/ovirt-spm>";
    const string Helper = "/etc/apparmor.d/usr.lib.libvirt.virt-aa-helper";
    const string LocalHelperRules = "/etc/apparmor.d/local/usr.lib.libvirt.virt-aa-helper";

    /// <summary>
    /// virt-aa-helper reads qcow2 headers to generate a guest's rules. By default it may do so only in a few directories, such as /srv.
    /// </summary>
    const string HelperRule = "/**/images/*-*-*-*-*/*-*-*-*-* r,";
    const string Fix = "Run 'spm libvirt setup'";
    const int SIGHUP = 1;

    static readonly string[] Daemons = ["libvirtd", "virtqemud"];

    public static bool IsRunning => File.Exists("/run/libvirt/libvirt-sock") || File.Exists("/run/libvirt/virtqemud-sock");

    public static bool IsInstalled => IsRunning || Daemons.Any(daemon => ProcessRunner.Find(daemon, "/usr/sbin") is not null);

    /// <param name="directory">The directory that contains the disks' permanent paths.</param>
    /// <returns>False if everything was set up already.</returns>
    public static async Task<bool> RunAsync(string pool, string directory, Action<string> report)
    {
        var changed = false;
        void Changed(string what)
        {
            changed = true;
            report(what);
        }

        if (!HasHook || IsHookOutdated)
        {
            await InstallAsync("libvirt-hook", Hook, Changed);
            File.SetUnixFileMode(Hook, File.GetUnixFileMode(Hook) | UnixFileMode.UserExecute);
        }
        if (File.Exists(Abstraction) && !File.Exists(Rules))
        {
            await InstallAsync("apparmor-libvirt-qemu", Rules, Changed);
        }
        if (LacksScratchRule)
        {
            await AppendAsync(Rules, ScratchIds.AppArmorRule, Changed);
        }
        if (File.Exists(Abstraction) && !IncludesRules)
        {
            await AppendAsync(LocalRules, Include, Changed);
        }
        if (LacksHelperRule)
        {
            await AppendAsync(LocalHelperRules, HelperRule, Changed);
        }
        if (File.Exists(Helper) && Directory.Exists("/sys/kernel/security/apparmor"))
        {
            await HostTool.RunAsync("apparmor", "apparmor_parser", "--replace", Helper);
            await ReloadGuestProfilesAsync(report);
        }
        changed |= await DefinePoolAsync(pool, directory);
        // libvirt looks for hooks when it starts or reloads.
        foreach (var daemon in Daemons.Where(daemon => File.Exists($"/run/{daemon}.pid")))
        {
            if (int.TryParse(await File.ReadAllTextAsync($"/run/{daemon}.pid"), out var pid)
                && File.Exists($"/proc/{pid}/comm") && (await File.ReadAllTextAsync($"/proc/{pid}/comm")).Trim() == daemon)
            {
                _ = Native.kill(pid, SIGHUP);
            }
        }
        return changed;
    }

    /// <returns>The findings; empty if libvirt is not running on this host.</returns>
    public static async Task<IReadOnlyList<Finding>> CheckAsync(bool mapsDisks, bool usesDirectory)
    {
        if (!IsRunning)
        {
            return [];
        }
        List<Finding> found =
        [
            IsHookOutdated ? Wrong("libvirt", $"{Hook} is not the hook of this release, so it may not protect all guests. {Fix}") :
            HasHook ? Fine("libvirt", $"the hook is {Hook}") : Wrong("libvirt", $"{Hook} is missing or not executable. {Fix}"),
            File.Exists(DomainDisks.PoolDefinition) ? Fine("libvirt", $"the storage pool '{DomainDisks.LibvirtPool}' is defined")
                : Fine("libvirt", "there is no storage pool for the disks' paths; 'spm libvirt setup' defines one"),
        ];
        if (!LibvirtDomain.IsInstalled || ProcessRunner.Find("virsh") is null)
        {
            found.Add(Wrong("libvirt",
                "libvirt.so.0 or virsh is missing, so guests cannot be watched (Debian: libvirt0, libvirt-clients)"));
        }
        if (File.Exists(Abstraction))
        {
            found.Add(File.Exists(Rules) && IncludesRules ? Fine("AppArmor", $"guests have the rules in {Rules}")
                : Wrong("AppArmor", $"guests may not open the node's sockets, nor snapshots on a LUN. {Fix}"));
        }
        if (LacksHelperRule)
        {
            found.Add(Wrong("AppArmor", $"libvirt may be unable to read the chains of disks in a directory. {Fix}"));
        }
        if (usesDirectory && LacksScratchRule)
        {
            found.Add(Fine("AppArmor", $"note: guests may not open the scratch volumes of live backups. {Fix}"));
        }
        found.AddRange(QemuSettings.Read(root: "").Notes(usesDirectory).Select(note => Fine("libvirt", $"note: {note}")));
        if (mapsDisks && !Directory.Exists("/sys/module/dm_delay") && ProcessRunner.Find("modprobe", "/usr/sbin", "/sbin") is not null
            && (await HostTool.CaptureAsync("kmod", "modprobe", "--dry-run", "dm-delay")).ExitCode != 0)
        {
            found.Add(Wrong("libvirt", "the kernel has no module dm-delay, so guests cannot migrate to this host"));
        }
        return found;
    }

    public static bool HasHook => Domains.CommandContext.HasHook;

    static bool IsHookOutdated => Has(Hook, "ovirt-spm") && File.ReadAllText(Hook) != Packaged("libvirt-hook");

    /// <summary>Newer versions of libvirt include the whole directory; older ones only the local file.</summary>
    static bool IncludesRules => Has(Abstraction, "<abstractions/libvirt-qemu.d>") || Has(LocalRules, Include);

    static bool LacksHelperRule => File.Exists(Helper) && !Has(LocalHelperRules, HelperRule);

    static bool LacksScratchRule => File.Exists(Rules) && !Has(Rules, ScratchIds.AppArmorRule);

    /// <summary>A running guest has the rules that existed when libvirt last changed its profile.</summary>
    static async Task ReloadGuestProfilesAsync(Action<string> report)
    {
        foreach (var guest in LibvirtFiles.In(LibvirtFiles.RunningFolder(root: ""), "*.xml"))
        {
            var profile = $"/etc/apparmor.d/libvirt/libvirt-{guest.Uuid}";
            var loaded = DateTime.MinValue;
            // If libvirt adds a disk meanwhile, the older rules must not be the last to be loaded.
            while (new FileInfo($"{profile}.files") is { Exists: true, LastWriteTimeUtc: var written } && written != loaded)
            {
                loaded = written;
                var (code, _, complaint) = await HostTool.CaptureAsync("apparmor", "apparmor_parser", "--replace", "--skip-cache", profile);
                if (code != 0)
                {
                    report($"guest '{guest.Name}' gets the AppArmor rules at its next start: {complaint.Trim()}");
                }
            }
        }
    }

    static bool Has(string path, string text) => File.Exists(path) && File.ReadAllText(path).Contains(text, StringComparison.Ordinal);

    static async Task AppendAsync(string path, string rule, Action<string> report)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        await File.AppendAllTextAsync(path, $"\n# ovirt-spm\n{rule}\n");
        report($"added an AppArmor rule to {path}");
    }

    static async Task InstallAsync(string resource, string path, Action<string> report)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        await File.WriteAllTextAsync(path, Packaged(resource));
        report($"installed {path}");
    }

    static string Packaged(string resource)
    {
        using var content = new StreamReader(typeof(LibvirtSetup).Assembly.GetManifestResourceStream(resource)!);
        return content.ReadToEnd();
    }

    /// <returns>False if the pool was active, and started with libvirt.</returns>
    static async Task<bool> DefinePoolAsync(string pool, string directory)
    {
        async Task<bool> ListedAsync(params string[] filter) => (await Virsh.CallAsync(["pool-list", "--name", .. filter]))
            .Split('\n', StringSplitOptions.TrimEntries).Contains(pool);
        if (!await ListedAsync("--all"))
        {
            await Virsh.CallAsync("pool-define-as", pool, "dir", "--target", directory);
        }
        else if ((string?)XElement.Parse(await Virsh.CallAsync("pool-dumpxml", pool)).Element("target")?.Element("path") is var path
            && path != directory)
        {
            throw Refusal.Conflict($"libvirt already has a storage pool '{pool}', at {path}. Rename or remove it, and repeat the command.");
        }
        var wasReady = await ListedAsync("--autostart");
        await Virsh.CallAsync("pool-autostart", pool);
        await Virsh.CallAsync(await ListedAsync() ? "pool-refresh" : "pool-start", pool);
        return !wasReady;
    }
}

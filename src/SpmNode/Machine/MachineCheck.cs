using OvirtSpm.BlockDomain;
using OvirtSpm.BlockDomain.Paths;
using OvirtSpm.Contracts;
using OvirtSpm.SpmNode.Composition;
using OvirtSpm.SpmNode.HostLvm;
using OvirtSpm.SpmNode.Linux;
using OvirtSpm.SpmNode.Qemu;
using OvirtSpm.Volumes.Sizes;

namespace OvirtSpm.SpmNode.Machine;

/// <summary>What a node needs of its machine, looked at from outside: also while it does not start. Writes nothing.</summary>
static class MachineCheck
{
    /// <summary>The place of a domain that lies there.</summary>
    const string Files = "directory";

    const long NeededStateBytes = 64 << 20;

    /// <summary>A LUN whose last path failed answers when one is back: after minutes, or never.</summary>
    static readonly TimeSpan patience = TimeSpan.FromSeconds(10);

    static readonly (string Program, string For)[] programs =
        [("qemu-img", "volume images (Debian: qemu-utils)"),
            ("qemu-storage-daemon", "imports, exports and copies (Debian: qemu-system-common)"), ("setpriv",
            "stopping child processes when the node exits (Debian: util-linux)")];

    public static async Task<IReadOnlyList<Finding>> RunAsync(NodeOptions options)
    {
        var found = programs.Select(one => QemuProcess.Find(one.Program) is { } path ? Fine("program", path) : Wrong("program", $"{one.Program} is missing; it is needed for {one.For}")).ToList();
        var storage = await StorageAsync(options);
        found.Add(storage.Any(one => one.Place == Files) ? Fine("watchdog", "not needed for a file domain") : Watchdog(options.Watchdog));
        found.Add(State(options.State));
        return [.. found, .. storage];
    }

    static async Task<IReadOnlyList<Finding>> StorageAsync(NodeOptions options)
    {
        try
        {
            return await Task.Run(() => DomainPlace.Of(options.Lun!) switch
            {
                DomainPlace.Directory there => DirectoryAsync(there.Path),
                DomainPlace.Local own => OwnDiskAsync(own),
                _ => LunAsync(options),
            }).WaitAsync(patience);
        }
        catch (Exception closed) when (closed is Refusal or IOException)
        {
            return [Wrong("LUN", closed.Message)];
        }
        catch (TimeoutException)
        {
            var map = new KernelMultipath(new MultipathDaemon(ThisHost.BootClock)).Find(LunAccess.PathOf(options.Lun!));
            return [Wrong("LUN", $"{options.Lun} did not respond within {patience.TotalSeconds:0} s. "
                + (map is null ? "Check the storage and the network to it"
                    : $"{map.Usable} of {map.Paths.Count} paths to it are usable (multipath -ll)"))];
        }
    }

    static async Task<IReadOnlyList<Finding>> DirectoryAsync(string directory)
    {
        using var domain = await LunAccess.OpenGroundAsync(directory, readOnly: true, null);
        var mount = ShareMount.Of(directory);
        return
        [
            Fine(Files, $"{directory}, domain {domain.Uuid}"),
            mount.WhyNotShared() is { } why
                ? Wrong("locks", $"{directory}: {why}. If other hosts use the domain, mount it with NFS 4 and without 'nolock'")
                : Fine("locks", $"locks on {mount.FileSystem} exclude other programs"),
        ];
    }

    static async Task<IReadOnlyList<Finding>> OwnDiskAsync(DomainPlace.Local place)
    {
        await using var store = await LocalAccess.ReadAsync(place);
        return [Fine(Files, $"{place.Path}, local to this host"),
            .. (await store.CheckAsync()).Where(finding => !finding.Ok),
            .. (await store.SpaceAsync()).Warnings.Select(warning => Wrong(Files, warning))];
    }

    static async Task<IReadOnlyList<Finding>> LunAsync(NodeOptions options)
    {
        using var lun = LunAccess.OpenLun(options.Lun!, readOnly: true, options.SectorSize, devices: options.Devices);
        var domain = await PoolDomain.OpenAsync(lun);
        var missing = domain.Devices.Missing();
        return
        [
            Fine("LUN", $"{lun.Path}, {SizeText.Format(lun.SizeBytes)}, domain {domain.Uuid}"),
            .. missing.Select(device => Wrong("LUN",
                $"the domain's device {device} is not visible on this host. Connect it, or specify it with --device")),
            .. await Task.WhenAll(lun.DevicePaths.Where(DeviceOpening.IsBlockDevice).Select(path => PathsAsync(path, domain))),
            .. lun.DevicePaths.Where(DeviceOpening.IsBlockDevice).Select(Alignment).OfType<Finding>(),
            await LvmAsync([.. lun.DevicePaths], options.SectorSize),
        ];
    }

    static async Task<Finding> PathsAsync(string path, PoolDomain domain)
    {
        var multipath = new KernelMultipath(new MultipathDaemon(ThisHost.BootClock));
        if (multipath.Find(path) is not { } map)
        {
            return Fine("paths", $"{path} is not a multipath device: it has one path");
        }
        var limit = await multipath.QueueLimitAsync(map, CancellationToken.None);
        return map.Usable < map.Paths.Count ? Wrong("paths", $"{map.Usable} of {map.Paths.Count} paths to {path} are usable. Repair the others (multipath -ll)")
            : QueueAdvice.For(map.Name, limit, domain.Timing) is { } advice ? Wrong("paths", advice)
            : Fine("paths", $"{path} has {map.Paths.Count} paths");
    }

    /// <returns>Null where the kernel says nothing of it.</returns>
    static Finding? Alignment(string path) =>
        Sysfs.Text($"{Sysfs.DirectoryOf(path)}/alignment_offset") switch
        {
            null or "0" => null,
            var offset => Wrong("alignment", $"{path} is misaligned by {offset} bytes against the storage's blocks, so each write costs "
                + "two. Map the whole LUN, not a partition"),
        };

    static async Task<Finding> LvmAsync(string[] luns, int? sectorSize)
    {
        var devices = Array.FindAll(luns, DeviceOpening.IsBlockDevice);
        return devices.Length == 0 ? Fine("lvm2", "cannot see a LUN that is a file") : await LvmLuns.PlanAsync(devices, sectorSize) switch
        {
            null => Fine("lvm2", "not installed"),
            HostPlan.Nothing nothing => Fine("lvm2", $"ignores the LUN: {nothing.Why}"),
            _ => Wrong("lvm2", "can open and change the LUN on this host. 'spm host setup "
                + $"{string.Join(' ', devices.Select(path => $"--lun {path}"))} --yes' prevents that"),
        };
    }

    static Finding Watchdog(string chosen) => chosen switch
    {
        "none" when HostWatchdog.Find() is { Setting: not "none" } there => Wrong("watchdog",
            "this host has a watchdog, but none is configured. Set \"watchdog\": "
            + $"\"{there.Setting}\" in the settings and restart the node"),
        "none" => Wrong("watchdog", $"{HostWatchdog.Find().Words}. A virtual machine can have an emulated one (i6300esb); elsewhere "
            + "softdog helps unless the kernel itself hangs"),
        var used => HostWatchdog.Problem(used) is { } problem ? Wrong("watchdog", problem) : Fine("watchdog", used),
    };

    static Finding State(string state)
    {
        var there = state;
        while (!Directory.Exists(there))
        {
            there = Path.GetDirectoryName(there) ?? "/";
        }
        var free = new DriveInfo(there).AvailableFreeSpace;
        return free >= NeededStateBytes ? Fine("state", $"{state}, {SizeText.Format(free)} free") : Wrong("state", $"{state} has only {SizeText.Format(free)} left, and a node must be able to write there. Free some space");
    }

    public static Finding Fine(string place, string text) => new(true, place, text);

    public static Finding Wrong(string place, string text) => new(false, place, text);
}

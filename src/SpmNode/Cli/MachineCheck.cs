using OvirtSpm.Node.Setup;
using OvirtSpm.Qemu;
using OvirtSpm.SpmNode.Setup;
using static OvirtSpm.Contracts.Finding;

namespace OvirtSpm.SpmNode.Cli;

/// <summary>Checks that this machine meets a node's requirements. It needs no running node and writes nothing.</summary>
static class MachineCheck
{
    const long NeededStateBytes = 64 << 20;

    /// <summary>I/O to a LUN whose last path has failed can block until a path recovers, which may be never.</summary>
    static readonly TimeSpan storageTimeout = TimeSpan.FromSeconds(10);

    static readonly (string Program, string For)[] programs =
        [("qemu-img", "volume images (Debian: qemu-utils)"),
            ("qemu-storage-daemon", "imports, exports and copies (Debian: qemu-system-common)"), ("setpriv",
            "stopping child processes when the node exits (Debian: util-linux)")];

    public static async Task<IReadOnlyList<Finding>> RunAsync(NodeOptions options, Func<DomainAddress, DomainPlace> find)
    {
        var found = programs.Select(one => QemuProcess.Find(one.Program) is { } path ? Fine("program", path) : Wrong("program", $"{one.Program} is missing; it is needed for {one.For}")).ToList();
        var storage = await StorageAsync(options, find);
        var usesDirectory = storage.Any(one => one.Place == DomainPlace.DirectoryFinding);
        found.Add(usesDirectory ? Fine("watchdog", "not needed for a file domain") : Watchdog(options.Watchdog));
        found.Add(State(options.State));
        var mapsDisks = options.Activation != "nbd" && !usesDirectory;
        return [.. found, .. storage, .. await LibvirtSetup.CheckAsync(mapsDisks, usesDirectory)];
    }

    static async Task<IReadOnlyList<Finding>> StorageAsync(NodeOptions options, Func<DomainAddress, DomainPlace> find)
    {
        DomainPlace? place = null;
        try
        {
            return await Task.Run(() => (place = find(options.Domain())).CheckHostAsync()).WaitAsync(storageTimeout);
        }
        catch (Exception closed) when (closed is Refusal or IOException)
        {
            return [Wrong("LUN", closed.Message)];
        }
        catch (TimeoutException)
        {
            return [Wrong("LUN", $"{options.Lun} did not respond within {storageTimeout.TotalSeconds:0} s. "
                + (place?.WhySilent() ?? "Check the storage and the network to it"))];
        }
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
}

using System.ComponentModel;
using OvirtSpm.Node.Kinds;

namespace OvirtSpm.Node.Startup;

/// <summary>
/// A node's settings. <c>/etc/spm/node.json</c> is overridden by <c>SPM__…</c> variables, and those by command-line options.
/// </summary>
sealed class NodeOptions
{
    /// <summary>The domain's location, such as a shared LUN or a directory.</summary>
    public string? Lun { get; set; }

    [Description("if set, a domain with a different UUID is refused")]
    public string? Uuid { get; set; }

    /// <summary>
    /// Paths, directories or patterns in which to search for the domain's other devices, and for devices that may be added.
    /// </summary>
    public string[] Devices { get; set; } = [];

    /// <summary>1 to 239, unique in the pool. With 0, the node chooses an unused id and keeps it across restarts.</summary>
    public int HostId { get; set; }

    /// <summary>The host's name, unique in the pool. The default is the machine's name.</summary>
    public string? Name { get; set; }

    /// <summary>Address and port of the API; port 0 lets the kernel choose.</summary>
    public string Listen { get; set; } = "127.0.0.1:7400";

    /// <summary>Accepts plain HTTP from other machines. Every client that can reach the node over TCP then has full access.</summary>
    public bool InsecureListen { get; set; }

    /// <summary>
    /// <c>owner</c>: over loopback, users other than root and the node's own need a token, except for metrics. <c>open</c>: every local
    /// user has full access.
    /// </summary>
    public string Loopback { get; set; } = "owner";

    /// <summary>The group whose members may use the node's Unix socket, with the operator role.</summary>
    public string? AdminGroup { get; set; }

    /// <summary>The group of the user that QEMU runs as, if it is not the node's own: it may open the sockets of active volumes.</summary>
    public string? GuestGroup { get; set; }

    /// <summary>A PEM certificate to present to remote clients instead of the one signed by the pool's CA.</summary>
    public string? TlsCertificate { get; set; }

    public string? TlsKey { get; set; }

    /// <summary>Not a setting: reads the addresses of the nodes of this host's other shared domains.</summary>
    internal Func<IEnumerable<string>> OtherNodes { get; set; } = () => [];

    /// <summary>Not a setting: R62, whether the node has been stopped for a restart.</summary>
    internal Func<bool> IsRestarting { get; set; } = () => false;

    /// <summary>Not a setting: reads the address of the node of this host's main domain; null if this node is that one.</summary>
    internal Func<string?> MainNode { get; set; } = () => null;

    /// <summary>The URL to advertise to other hosts instead of the listening address.</summary>
    public string? AdvertiseUrl { get; set; }

    /// <summary><c>akka</c>: hosts use Akka messages, and fall back to HTTP. <c>http</c>: they use only HTTP.</summary>
    public string Messages { get; set; } = "akka";

    /// <summary>
    /// The messaging port, on the API's address; 0 lets the kernel choose. The default is the API port plus 1000, or 0 on loopback.
    /// </summary>
    public int? MessagesPort { get; set; }

    public const string DefaultState = "/var/lib/spm";

    /// <summary>The files about registered guests, which all nodes of a packaged host share.</summary>
    public const string GuestFiles = DefaultState + "/guests";

    public string State { get; set; } = DefaultState;

    /// <summary>Where the sockets of active volumes are; <c>/run/spm</c>, or <c>run</c> in another state directory unless its path is too long.</summary>
    [Description("directory for the sockets of active volumes; by default /run/spm, or 'run' in a custom state directory")]
    public string? RunDirectory { get; set; }

    /// <summary>
    /// <c>nbd</c>: this node serves volumes on sockets. <c>dm</c>: the kernel maps them, as with LVM. <c>auto</c>: <c>dm</c> with
    /// <c>--tail</c> where possible, and <c>nbd</c> otherwise.
    /// </summary>
    public string Activation { get; set; } = "nbd";

    /// <summary>Serve sockets by io_uring where the kernel allows it.</summary>
    [Description("serve guests' sockets with io_uring if the kernel allows it; false: use threads, which is slower")]
    public bool Ring { get; set; } = true;

    /// <summary>R21: <c>none</c> (unsafe), <c>wdmd</c>, <c>pve</c>, or the path of a device such as <c>/dev/watchdog</c>.</summary>
    public string Watchdog { get; set; } = "none";

    /// <summary>R39: the configuration of the fence agents that power hosts off.</summary>
    [Description("directory with one file of fence agent options for each host")]
    public string FenceDirectory { get; set; } = Linux.Processes.FenceAgents.DefaultFolder;

    /// <summary>H24: this host agrees to run the definitions that the SPM sends it.</summary>
    [Description("this host receives the marked guests of a host that has failed")]
    public bool RestartGuests { get; set; }

    /// <summary>R64: this host's promise that silence on both networks means a hang.</summary>
    [Description("no single failure cuts this host off from both the LUN and the other hosts, so it is fenced sooner if it hangs")]
    public bool SeparateNetworks { get; set; }

    /// <summary>R26: <c>logind</c> or <c>none</c>. By default, logind is used if it is available.</summary>
    public string? Sleep { get; set; }

    /// <summary>R19: when given, the io timeout that the pool must have.</summary>
    [Description("if set, a domain with a different I/O timeout is refused")]
    public int? IoTimeoutSeconds { get; set; }

    /// <summary>R19: when given, the watchdog timeout that the pool must have.</summary>
    [Description("if set, a domain with a different watchdog timeout is refused")]
    public int? WatchdogTimeoutSeconds { get; set; }

    /// <summary>R25: the kernel kills the node if it is still SPM at its deadline, even if the process is stopped.</summary>
    [Description("a kernel timer kills an SPM that does not stop at its deadline; false disables this protection and is for tests only")]
    public bool KillTimer { get; set; } = true;

    /// <summary>Compile at start what the first extend and the first takeover need. Off for emulated machines, where that takes minutes.</summary>
    [Description("compile the code for extends and takeovers at startup; set to false on emulated machines, where that takes minutes")]
    public bool WarmUp { get; set; } = true;

    /// <summary>For a file standing in for a LUN: 512 (default) or 4096.</summary>
    public int? SectorSize { get; set; }

    /// <summary>With <c>dm</c>: writes beyond the end of a volume wait for space, as they do with <c>nbd</c>.</summary>
    public bool Tail { get; set; }

    /// <summary>R31: how long a write beyond the end of its volume is held before it fails with ENOSPC.</summary>
    public double HoldLimitSeconds { get; set; } = 20;

    /// <summary>The log level, optionally per category; see <see cref="LogLevels"/>.</summary>
    public string? LogLevel { get; set; }

    public DomainAddress Domain() => new(Lun!, SectorSize, Devices);
}

using System.ComponentModel;
using OvirtSpm.Node.Kinds;

namespace OvirtSpm.Node.Startup;

/// <summary>How a node is started: <c>/etc/spm/node.json</c>, then environment <c>SPM__…</c>, then options.</summary>
sealed class NodeOptions
{
    /// <summary>The shared LUN.</summary>
    public string? Lun { get; set; }

    [Description("if set, a domain with a different UUID is refused")]
    public string? Uuid { get; set; }

    /// <summary>Where the domain's other devices are looked for, and which may be added to it: paths, directories, patterns.</summary>
    public string[] Devices { get; set; } = [];

    /// <summary>1 to 239; unique in the pool. 0: the node takes one that no host has, and finds it again.</summary>
    public int HostId { get; set; }

    /// <summary>Unique in the pool; the machine's name unless given.</summary>
    public string? Name { get; set; }

    /// <summary>Address and port of the API; port 0 lets the kernel choose.</summary>
    public string Listen { get; set; } = "127.0.0.1:7400";

    /// <summary>Allows an address that is not loopback. Whoever reaches the node over TCP may then do everything.</summary>
    public bool InsecureListen { get; set; }

    /// <summary><c>owner</c>: over loopback only root and the node's own user may ask. <c>open</c>: every user of this host may do everything.</summary>
    public string Loopback { get; set; } = "owner";

    /// <summary>Its members may ask over the node's own socket, as operators.</summary>
    public string? AdminGroup { get; set; }

    /// <summary>The group of the user that QEMU runs as, if it is not the node's own: it may open the sockets of active volumes.</summary>
    public string? GuestGroup { get; set; }

    /// <summary>PEM files: what people on other machines are shown instead of what the pool's authority signs.</summary>
    public string? TlsCertificate { get; set; }

    public string? TlsKey { get; set; }

    /// <summary>What other hosts are told to use instead of the listening address.</summary>
    public string? AdvertiseUrl { get; set; }

    /// <summary><c>akka</c>: hosts ask each other by message, and over HTTP where none arrives. <c>http</c>: over HTTP only.</summary>
    public string Messages { get; set; } = "akka";

    /// <summary>Where messages arrive, on the address of the API; 0 lets the kernel choose. When not given: 1000 above the port of the API, or the kernel chooses on loopback.</summary>
    public int? MessagesPort { get; set; }

    public const string DefaultState = "/var/lib/spm";

    public string State { get; set; } = DefaultState;

    /// <summary>Where the sockets of active volumes are; <c>/run/spm</c>, or <c>run</c> in another state directory unless its path is too long.</summary>
    [Description("directory for the sockets of active volumes; by default /run/spm, or 'run' in a custom state directory")]
    public string? RunDirectory { get; set; }

    /// <summary><c>nbd</c>: this node serves volumes on sockets. <c>dm</c>: the kernel maps them, as LVM does. <c>auto</c>: <c>dm</c> with its tail wherever that can be had.</summary>
    public string Activation { get; set; } = "nbd";

    /// <summary>Serve sockets by io_uring where the kernel allows it.</summary>
    [Description("serve guests' sockets with io_uring if the kernel allows it; false: use threads, which is slower")]
    public bool Ring { get; set; } = true;

    /// <summary>R21: <c>none</c> (unsafe), <c>wdmd</c>, <c>pve</c>, or the path of a device such as <c>/dev/watchdog</c>.</summary>
    public string Watchdog { get; set; } = "none";

    /// <summary>R39.</summary>
    [Description("directory with one file of fence agent options for each host")]
    public string FenceDirectory { get; set; } = Linux.Processes.FenceAgents.Usual;

    /// <summary>R26: <c>logind</c> or <c>none</c>; when not given, logind wherever it may be.</summary>
    public string? Sleep { get; set; }

    /// <summary>R19: when given, the io timeout that the pool must have.</summary>
    [Description("if set, a domain with a different I/O timeout is refused")]
    public int? IoTimeoutSeconds { get; set; }

    /// <summary>R19: when given, the watchdog timeout that the pool must have.</summary>
    [Description("if set, a domain with a different watchdog timeout is refused")]
    public int? WatchdogTimeoutSeconds { get; set; }

    /// <summary>R25: the kernel kills this process at the deadline of an SPM that did not end its term, also when it is stopped.</summary>
    [Description("a kernel timer kills an SPM that does not stop at its deadline; false disables this protection and is for tests only")]
    public bool KillTimer { get; set; } = true;

    /// <summary>Compile at start what the first extend and the first takeover need. Off for emulated machines, where that takes minutes.</summary>
    [Description("compile the code for extends and takeovers at startup; set to false on emulated machines, where that takes minutes")]
    public bool WarmUp { get; set; } = true;

    /// <summary>For a file standing in for a LUN: 512 (default) or 4096.</summary>
    public int? SectorSize { get; set; }

    /// <summary>With <c>dm</c>: writes behind the end of a volume wait for space, as they do with <c>nbd</c>.</summary>
    public bool Tail { get; set; }

    /// <summary>R31: how long a write behind the end of its volume is held before it fails with ENOSPC.</summary>
    public double HoldLimitSeconds { get; set; } = 20;

    /// <summary>See <see cref="LogLevels"/>.</summary>
    public string? LogLevel { get; set; }

    public DomainAddress Domain() => new(Lun!, SectorSize, Devices);
}

using Microsoft.Extensions.Logging;
using OvirtSpm.Guests.Attachments;
using OvirtSpm.Guests.Host;
using OvirtSpm.Guests.Watches;
using OvirtSpm.Linux.Processes;
using OvirtSpm.Node.Hosting;
using OvirtSpm.Node.Metrics;
using OvirtSpm.Node.Roles;
using OvirtSpm.Node.Startup;
using OvirtSpm.Qemu;
using OvirtSpm.VolumeOps;
using OvirtSpm.VolumeOps.Copies;

namespace OvirtSpm.Node.Kinds;

/// <summary>The components of a node that are independent of the storage kind.</summary>
/// <param name="Sockets">Directory of the sockets that guests and tools open.</param>
/// <param name="GuestGroup">The group that may open the sockets; null allows only this node's user.</param>
/// <param name="Leader">Locates the SPM from the last poll of the lease.</param>
sealed record NodeParts(
    NodeOptions Options, Membership Membership, HostHealth Health, PeerMessages Peers, NodeMetrics Metrics, HistoryQueue History, string Sockets, SocketGroup? GuestGroup,
    Func<LeaderRoute> Leader, ILogger Log)
{
    public DiskLinks Links { get; } =
        new(SocketPlace.OfDisks(Sockets, Options.State), Path.Combine(Path.GetFullPath(Options.State), "disks"))
        {
            OpenImage = ThisHost.OpenImage,
            Seals = SocketPlace.IsPackaged(Options.State),
        };

    public static SocketGroup? PrepareSockets(NodeOptions options, string directory)
    {
        Directory.CreateDirectory(directory, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        var group = options.GuestGroup is { } qemu ? new SocketGroup(qemu, "--guest-group") : null;
        group?.AdmitThrough(directory);
        QemuImager.RemoveLeftovers(directory);
        return group;
    }
}

/// <summary>What a kind of domain adds to a node.</summary>
/// <param name="Refusals">The extends that were refused to guests; null if the storage needs no extends.</param>
sealed record KindParts(IHostedPool Volumes, GuestService Guests, GrowthRefusals? Refusals)
{
    /// <summary>This host's access to the volumes of a transfer while another host is the SPM.</summary>
    public required IDelegatedStorage Delegated { get; init; }

    /// <summary>Monitors the pool's space while this host is SPM.</summary>
    public SpaceMonitor? Space { get; init; }

    /// <summary>Loops that run until the node has stopped.</summary>
    public IReadOnlyList<PeriodicService> Background { get; init; } = [];

    /// <summary>Completes with the reason if the node must stop with an error, so that its service starts it again.</summary>
    public Task<Refusal> MustRestart { get; init; } = new TaskCompletionSource<Refusal>().Task;

    /// <summary>A volume's path, for hooks; null where a volume has none until it is active.</summary>
    public Func<VolumeReply, Task<string?>>? PathOf { get; init; }

    /// <summary>Rehearses a takeover and a commit in memory, see <see cref="TakeoverWarmup"/>.</summary>
    public Func<PoolFence, TimeProvider, Task<bool>> WarmUpCommit { get; init; } = (_, _) => Task.FromResult(true);

    /// <summary>The path of guest I/O to the LUN; null where guests open files directly.</summary>
    public DataPathReply? DataPath { get; init; }

    /// <summary>
    /// Starts the guard process, which fails held writes if the node dies or stalls (R31). Returns null if none is needed.
    /// </summary>
    public Func<IDisposable?> Guard { get; init; } = () => null;
}

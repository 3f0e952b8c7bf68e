using System.Net;
using Microsoft.Extensions.Logging;
using OvirtSpm.Node.Mesh;
using OvirtSpm.Node.Metrics;
using OvirtSpm.Node.Roles;

namespace OvirtSpm.Node.Startup;

/// <summary>A node's transports to other hosts: Akka messages with HTTP as a fallback, or HTTP alone.</summary>
sealed class PeerMessages(MeshService mesh, NetworkWatch network) : IPeerMessages
{
    static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    /// <summary>The offset from the API port, large enough that nodes on adjacent ports of one machine do not collide.</summary>
    const int PortsAbove = 1000;

    public required IClusterTransport Transport { get; init; }

    public required IPeerNotices Notices { get; init; }

    public required IEventNotices Events { get; init; }

    public required IMembers Members { get; init; }

    public NetworkView? Now => network.View;

    public IReadOnlyDictionary<int, bool> Reaches => network.Reaches;

    public string? Problem => mesh.Problem;

    public bool HasJustAnswered(int host) => network.HasJustAnswered(host);

    public Task RekeyAsync() => mesh.RekeyAsync();

    public string? TlsOf(int host, ulong generation) => mesh.TlsOf(new HostGeneration(host, generation));

    public async Task RunAsync(INodeService node, BackgroundLoops loops, CancellationToken stop)
    {
        var running = mesh.RunAsync(node, loops, stop);
        await Task.Delay(System.Threading.Timeout.Infinite, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        // The node has stopped. Neither hung storage nor leaving the cluster may keep the process from exiting.
        await Task.WhenAny(EndAsync(), Task.Delay(Timeout, CancellationToken.None));

        async Task EndAsync()
        {
            await running;
            await mesh.DisposeAsync();
        }
    }

    public static PeerMessages Create(
        NodeOptions options, IControlArea controlArea, Membership membership, NodeAddress address, Func<SpmRole?> role,
        NodeMetrics metrics, ILogger log)
    {
        // Hosts authenticate with the same keys on both transports.
        var directory = new MemberDirectory(
            controlArea, membership, role, ThisHost.BootClock, SpeaksTls(options, address), refusesPlain: !options.InsecureListen)
        {
            HasSeparateNetworks = options.SeparateNetworks,
        };
        var key = NodeKey.Open(options.State, membership.Identity.MachineId);
        var members = new MemberKeys(key, directory, new RefusedPeers(metrics, ThisHost.BootClock, log).Note);
        var http = new HttpClusterTransport(
            Timeout, address, members, options.InsecureListen) { Sent = () => metrics.CountRequest("http") };
        var settings = options.Messages == "http" ? null : SettingsOf(options, address);
        var mesh = settings is null ? null : new MeshNode(settings, key, directory, ThisHost.BootClock, log);
        var network = new NetworkWatch(directory, http.IsReachedFromAsync, ThisHost.BootClock, log);
        var recordsPace = new RolePace(controlArea.Timing.IoTimeout).Records;
        var service = new MeshService(mesh, directory, network, settings?.Advertised ?? "", key, recordsPace, ThisHost.BootClock, log);
        if (mesh is null)
        {
            return new PeerMessages(service, network) { Transport = http, Notices = http, Events = http, Members = members };
        }
        var transport = new AkkaClusterTransport(() => mesh.System, directory, http, Timeout, () => metrics.CountRequest("akka"));
        return new PeerMessages(service, network) { Transport = transport, Notices = transport, Events = transport, Members = members };
    }

    internal static bool SpeaksTls(NodeOptions options, NodeAddress address) =>
        !IsBehindProxy(options, address) && address.Url.StartsWith("http:", StringComparison.OrdinalIgnoreCase);

    /// <returns>Null if this node has no messaging address that it can advertise.</returns>
    internal static MeshSettings? SettingsOf(NodeOptions options, NodeAddress address)
    {
        var listen = IPEndPoint.Parse(options.Listen);
        var advertised = new Uri(address.Url).Host.Trim('[', ']');
        // On loopback, several nodes may share a machine, so the kernel chooses. Between machines, firewalls need a fixed port.
        var usual = IPAddress.IsLoopback(listen.Address) || listen.Port is 0 or > ushort.MaxValue - PortsAbove ? 0 : listen.Port + PortsAbove;
        return advertised.Length <= MemberRecord.MostAddressBytes && (options.MessagesPort is not null || !IsBehindProxy(options, address))
            ? new MeshSettings(listen.Address, advertised, options.MessagesPort ?? usual) : null;
    }

    /// <summary>True if a local proxy serves the advertised address. It has neither this node's key nor a messaging port.</summary>
    static bool IsBehindProxy(NodeOptions options, NodeAddress address) =>
        IPAddress.IsLoopback(IPEndPoint.Parse(options.Listen).Address) && !NodeAddress.IsForOwnHostOnly(address.Url);
}

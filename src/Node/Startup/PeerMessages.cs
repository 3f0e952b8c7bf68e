using System.Net;
using Microsoft.Extensions.Logging;
using OvirtSpm.Node.Mesh;
using OvirtSpm.Node.Metrics;
using OvirtSpm.Node.Roles;

namespace OvirtSpm.Node.Startup;

/// <summary>How a node asks the others: by message and over HTTP, or over HTTP only.</summary>
sealed class PeerMessages(MeshService mesh) : IPeerMessages
{
    static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    /// <summary>Far enough from the API's port that nodes on neighbouring ports of one machine do not meet.</summary>
    const int PortsAbove = 1000;

    public required IClusterTransport Transport { get; init; }

    public required IPeerNotices Notices { get; init; }

    public required IEventNotices Events { get; init; }

    public required IMembers Members { get; init; }

    public NetworkSight? Now => mesh.Now;

    public IReadOnlyDictionary<int, bool> Reaches => mesh.Reaches;

    public Task RekeyAsync() => mesh.RekeyAsync();

    public string? TlsOf(int host, ulong generation) => mesh.TlsOf(new HostGeneration(host, generation));

    public async Task RunAsync(INodeService node, CancellationToken stop)
    {
        var running = mesh.RunAsync(node, stop);
        await Task.Delay(System.Threading.Timeout.Infinite, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        // The node has ended: neither storage that does not answer nor a good-bye keeps its process.
        await Task.WhenAny(EndAsync(), Task.Delay(Timeout, CancellationToken.None));

        async Task EndAsync()
        {
            await running;
            await mesh.DisposeAsync();
        }
    }

    public static PeerMessages Create(
        NodeOptions options, IControlArea ground, Membership membership, NodeAddress address, Func<SpmRole?> role,
        NodeMetrics metrics, ILogger log)
    {
        // Hosts know each other by their keys, whichever way they ask.
        var speaksTls = !IsPassedOnTo(options, address) && address.Url.StartsWith("http:", StringComparison.OrdinalIgnoreCase);
        var directory = new MemberDirectory(ground, membership, role, ThisHost.BootClock, speaksTls, refusesPlain: !options.InsecureListen);
        var key = NodeKey.Open(options.State, membership.Identity.MachineId);
        var members = new MemberKeys(key, directory, new RefusedPeers(metrics, ThisHost.BootClock, log).Note);
        var http = new HttpClusterTransport(Timeout, address, members, options.InsecureListen) { Sent = () => metrics.Asked("http") };
        var settings = options.Messages == "http" ? null : SettingsOf(options, address);
        var mesh = settings is null ? null : new MeshNode(settings, key, directory, ThisHost.BootClock, log);
        var service = new MeshService(mesh, directory, settings?.Told ?? "", key, new RolePace(ground.Timing.IoTimeout).Records, ThisHost.BootClock, log);
        if (mesh is null)
        {
            return new PeerMessages(service) { Transport = http, Notices = http, Events = http, Members = members };
        }
        var transport = new AkkaClusterTransport(() => mesh.System, directory, http, Timeout, () => metrics.Asked("akka"));
        return new PeerMessages(service) { Transport = transport, Notices = transport, Events = transport, Members = members };
    }

    /// <returns>Null when the others cannot be told where messages arrive.</returns>
    internal static MeshSettings? SettingsOf(NodeOptions options, NodeAddress address)
    {
        var listen = IPEndPoint.Parse(options.Listen);
        var told = new Uri(address.Url).Host.Trim('[', ']');
        // Nodes on one machine, as for a first try, stand on neighbouring ports; a firewall between machines wants to know the port.
        var usual = IPAddress.IsLoopback(listen.Address) || listen.Port is 0 or > ushort.MaxValue - PortsAbove ? 0 : listen.Port + PortsAbove;
        return told.Length <= MemberRecord.MostAddressBytes && (options.MessagesPort is not null || !IsPassedOnTo(options, address))
            ? new MeshSettings(listen.Address, told, options.MessagesPort ?? usual) : null;
    }

    /// <summary>Something else on this machine passes on what arrives at the address that others are told: it knows neither this node's key nor a port for messages.</summary>
    static bool IsPassedOnTo(NodeOptions options, NodeAddress address) =>
        IPAddress.IsLoopback(IPEndPoint.Parse(options.Listen).Address) && !NodeAddress.IsForOwnHostOnly(address.Url);
}

using System.Buffers;
using System.Net.Sockets;
using OvirtSpm.Coordination;
using OvirtSpm.Health;
using OvirtSpm.VolumeOps.Copies;

namespace OvirtSpm.Api.Http;

/// <summary>The API server's additional sockets, and its authentication, forwarding and audit services.</summary>
/// <param name="callers">Identifies callers. If null, every client that can connect has full access.</param>
/// <param name="names">The host names under which this node may be addressed.</param>
/// <param name="members">The pool's hosts and their keys; null disables TLS.</param>
/// <param name="forwarder">Forwards requests that another host must serve. If null, the client is redirected.</param>
/// <param name="audit">Receives a line for each change and each denied request.</param>
/// <param name="auth">Authenticates remote users; null where they are not served.</param>
/// <param name="others">Queries other hosts for the web UI. If null, the UI shows only this node's data.</param>
/// <param name="local">The node's Unix socket, already listening. The caller retains ownership.</param>
sealed class ApiServerOptions(
    ICallers? callers = null, IReadOnlyCollection<string>? names = null, Socket? local = null, IMembers? members = null,
    IForwarder? forwarder = null, IRemoteAuth? auth = null, Action<string>? audit = null, IOtherHosts? others = null)
{
    public ICallers Callers { get; } = callers ?? new AnonymousCallers();

    public IReadOnlyCollection<string> Names { get; } = names ?? [];

    public Socket? Local => local;

    /// <summary>The socket for the host's gateway, on a host with several domains.</summary>
    public Socket? Gateway { get; init; }

    /// <summary>The path in the address that the node advertises; see <see cref="DomainPath"/>.</summary>
    public string OwnPath { get; init; } = "";

    /// <summary>Null if the server runs no periodic work.</summary>
    public BackgroundLoops? Loops { get; init; }

    public IDiskService? Disks { get; set; }

    public IWholeGuests? Guests { get; set; }

    public IChannels? Channels { get; init; }

    /// <summary>The buffers for disk data that is sent or received over HTTP.</summary>
    public MemoryPool<byte> Memory { get; init; } = MemoryPool<byte>.Shared;

    /// <summary>Maps the memory of another process on this machine; it returns null if that is not possible.</summary>
    public Func<ChannelRequest, ISharedMemory?> OpenMemory { get; init; } = _ => null;

    public IMembers? Members => members;

    public IForwarder? Forwarder => forwarder;

    public IRemoteAuth? RemoteAuth => auth;

    public Action<string>? Audit => audit;

    public IOtherHosts? Others => others;

    sealed class AnonymousCallers : ICallers
    {
        public ValueTask<Caller?> FindAsync(Socket connection) => new(Caller.Anonymous);
    }
}

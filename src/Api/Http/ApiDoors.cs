using System.Net.Sockets;
using OvirtSpm.Api.Web;

namespace OvirtSpm.Api.Http;

/// <summary>Where the API is asked, and who may ask there.</summary>
/// <param name="callers">Without it, whoever reaches the node may do everything.</param>
/// <param name="names">What this node is called on the network, besides its addresses.</param>
/// <param name="members">The hosts of the pool, which speak TLS with this one; null where they show no keys.</param>
/// <param name="forwarder">Without it whoever asks for something that another host does is sent there.</param>
/// <param name="audit">Takes a line for each change and refusal.</param>
/// <param name="auth">Authenticates remote users; null where they are not served.</param>
/// <param name="others">For the page; without it this node shows only what it knows itself.</param>
/// <param name="local">This host's own socket, bound and listening; stays the caller's.</param>
sealed class ApiDoors(ICallers? callers = null, IReadOnlyCollection<string>? names = null, Socket? local = null, IMembers? members = null,
    IForwarder? forwarder = null, IRemoteAuth? auth = null, Action<string>? audit = null, IOtherHosts? others = null)
{
    public ICallers Callers { get; } = callers ?? new Everybody();

    public IReadOnlyCollection<string> Names { get; } = names ?? [];

    public Socket? Local => local;

    /// <summary>The socket for the host's gateway, on a host with several domains.</summary>
    public Socket? Gateway { get; init; }

    /// <summary>The path in the address that the node advertises; see <see cref="DomainPath"/>.</summary>
    public string OwnPath { get; init; } = "";

    public IMembers? Members => members;

    public IForwarder? Forwarder => forwarder;

    public IRemoteAuth? People => auth;

    public Action<string>? Audit => audit;

    public IOtherHosts? Others => others;

    sealed class Everybody : ICallers
    {
        public ValueTask<Caller?> FindAsync(Socket connection) => new(Caller.Anybody);
    }
}

using System.Net;
using System.Net.Sockets;
using OvirtSpm.Api.Http;
using OvirtSpm.Linux;

namespace OvirtSpm.SpmNode.Composition;

/// <summary>
/// Assigns roles to local users: root and the node's own user are admins, and members of the --admin-group are operators.
/// </summary>
/// <param name="isOpen">Every TCP client has full access, from any address.</param>
/// <param name="isLoopbackOpen">Every TCP client on this machine has full access.</param>
/// <param name="hasGroup">The node's Unix socket is accessible to a group.</param>
sealed class LocalCallers(bool isOpen, bool isLoopbackOpen, bool hasGroup, TimeProvider clock) : ICallers
{
    const int MaxRetries = 9;

    static readonly Caller elsewhere = new(Role.None, "a program on another machine");

    /// <summary>Returns the user id of a local TCP connection's client, or null if it is not found.</summary>
    public Func<IPEndPoint, IPEndPoint, uint?> OwnerOf { get; init; } = (client, server) => SocketOwner.OfTcp(client, server);

    public async ValueTask<Caller?> FindAsync(Socket connection)
    {
        try
        {
            return connection.AddressFamily == AddressFamily.Unix ? Of(SocketOwner.OfUnix(connection), isLocalSocket: true)
                : isOpen ? Caller.Anonymous
                : Locality.IsElsewhere(connection) ? elsewhere
                : isLoopbackOpen ? Caller.Anonymous
                : await OwnerAsync((IPEndPoint)connection.RemoteEndPoint!, (IPEndPoint)connection.LocalEndPoint!) is { } owner ? Of(owner, isLocalSocket: false)
                : null;
        }
        catch (Exception gone) when (gone is SocketException or ObjectDisposedException)
        {
            return null;
        }
    }

    /// <summary>
    /// Retries for 0.5 s in total, because a read of the kernel's socket table can miss an entry. The client may be another node on this
    /// machine, whose extend request must not be refused.
    /// </summary>
    async ValueTask<uint?> OwnerAsync(IPEndPoint client, IPEndPoint server)
    {
        for (var attempt = 0; ; attempt++)
        {
            if (OwnerOf(client, server) is { } owner)
            {
                return owner;
            }
            if (attempt == MaxRetries)
            {
                return null;
            }
            await Task.Delay(TimeSpan.FromMilliseconds(1 << attempt), clock);
        }
    }

    /// <remarks>Any other user who could connect to the Unix socket must be a member of its group.</remarks>
    Caller Of(uint user, bool isLocalSocket) => new(
        user == 0 || user == Native.geteuid() ? Role.Admin : isLocalSocket && hasGroup ? Role.Operator : Role.None, user == 0 ? "root" : $"user {user}");
}

using System.Net;
using System.Net.Sockets;
using OvirtSpm.Api.Http;
using OvirtSpm.Linux;

namespace OvirtSpm.SpmNode.Composition;

/// <summary>What the users of this machine may do: root and the node's own user everything, the administrators' group what operators may.</summary>
/// <param name="isOpen">Over TCP everybody may do everything, from wherever.</param>
/// <param name="isLoopbackOpen">Everybody on this machine may.</param>
/// <param name="hasGroup">The node's own socket admits a group.</param>
sealed class LocalCallers(bool isOpen, bool isLoopbackOpen, bool hasGroup, TimeProvider clock) : ICallers
{
    const int MostLooks = 9;

    static readonly Caller elsewhere = new(Role.None, "a program on another machine");

    /// <summary>Which user holds the other end of a TCP connection; null when that is not seen.</summary>
    public Func<IPEndPoint, IPEndPoint, uint?> OwnerOf { get; init; } = (client, server) => SocketOwner.OfTcp(client, server);

    public async ValueTask<Caller?> FindAsync(Socket connection)
    {
        try
        {
            return connection.AddressFamily == AddressFamily.Unix ? Of(SocketOwner.OfUnix(connection), isLocalSocket: true)
                : isOpen ? Caller.Anybody
                : Locality.IsElsewhere(connection) ? elsewhere
                : isLoopbackOpen ? Caller.Anybody
                : await OwnerAsync((IPEndPoint)connection.RemoteEndPoint!, (IPEndPoint)connection.LocalEndPoint!) is { } owner ? Of(owner, isLocalSocket: false)
                : null;
        }
        catch (Exception gone) when (gone is SocketException or ObjectDisposedException)
        {
            return null;
        }
    }

    /// <summary>Looks again, 0.5 s in all: another node on this machine may ask for a guest's space, and must not be refused for a line that was missed.</summary>
    async ValueTask<uint?> OwnerAsync(IPEndPoint client, IPEndPoint server)
    {
        for (var look = 0; ; look++)
        {
            if (OwnerOf(client, server) is { } owner)
            {
                return owner;
            }
            if (look == MostLooks)
            {
                return null;
            }
            await Task.Delay(TimeSpan.FromMilliseconds(1 << look), clock);
        }
    }

    /// <remarks>Whoever came through the local socket without being root was let in by its group.</remarks>
    Caller Of(uint user, bool isLocalSocket) => new(
        user == 0 || user == Native.geteuid() ? Role.Admin : isLocalSocket && hasGroup ? Role.Operator : Role.None, user == 0 ? "root" : $"user {user}");
}

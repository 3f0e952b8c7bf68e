using System.Net;
using System.Net.Sockets;

namespace OvirtSpm.Api.Http;

/// <summary>Whether a connection stays on this machine.</summary>
static class Locality
{
    /// <remarks>A connection of a machine with itself has one address at both ends, or loopback.</remarks>
    public static bool IsElsewhere(Socket connection) => connection is { RemoteEndPoint: IPEndPoint client, LocalEndPoint: IPEndPoint server }
        && !IPAddress.IsLoopback(client.Address) && !client.Address.Equals(server.Address);
}

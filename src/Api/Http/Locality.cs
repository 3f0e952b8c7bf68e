using System.Net;
using System.Net.Sockets;

namespace OvirtSpm.Api.Http;

/// <summary>Whether a connection stays on this machine.</summary>
static class Locality
{
    /// <remarks>A local connection comes from a loopback address, or has the same address at both ends.</remarks>
    public static bool IsElsewhere(Socket connection) => connection is { RemoteEndPoint: IPEndPoint client, LocalEndPoint: IPEndPoint server }
        && !IPAddress.IsLoopback(client.Address) && !client.Address.Equals(server.Address);
}

using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;

namespace OvirtSpm.Api.Client;

/// <summary>R61: this process's connections to other hosts. A host that loses its power closes none of them.</summary>
static class OpenConnections
{
    static readonly ConditionalWeakTable<Socket, DnsEndPoint> sockets = [];

    public static void Add(Socket socket, DnsEndPoint host) => sockets.Add(socket, host);

    public static bool IsEmpty => !sockets.Any(one => one.Key.Connected);

    public static bool LeadTo(string url) => To(url).Any();

    /// <summary>Every request that waits for that host then fails.</summary>
    public static void Abort(string url)
    {
        foreach (var socket in To(url))
        {
            socket.Close(0);
        }
    }

    static IEnumerable<Socket> To(string url)
    {
        var node = new Uri(url);
        return sockets.Where(one => one.Key.Connected && one.Value.Host.Trim('[', ']') == node.IdnHost && one.Value.Port == node.Port)
            .Select(one => one.Key);
    }
}

using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;

namespace OvirtSpm.Api.Client;

/// <summary>R61: this process's connections to other hosts. A host that loses its power closes none of them.</summary>
static class OpenConnections
{
    static readonly ConditionalWeakTable<Socket, DnsEndPoint> sockets = [];

    public static void Add(Socket socket, DnsEndPoint host) => sockets.Add(socket, host);

    /// <summary>The addresses that have an open connection.</summary>
    public static HashSet<(string Host, int Port)> Ends() => [.. sockets.Where(one => one.Key.Connected).Select(one => EndOf(one.Value))];

    public static (string Host, int Port) EndOf(string url) =>
        Uri.TryCreate(url, UriKind.Absolute, out var node) ? (node.IdnHost, node.Port) : default;

    /// <summary>Every request that waits for that host then fails.</summary>
    public static void Abort(string url)
    {
        var end = EndOf(url);
        foreach (var (socket, _) in sockets.Where(one => one.Key.Connected && EndOf(one.Value) == end))
        {
            socket.Close(0);
        }
    }

    static (string Host, int Port) EndOf(DnsEndPoint host) => (host.Host.Trim('[', ']'), host.Port);
}

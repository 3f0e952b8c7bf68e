using System.Net;
using System.Net.Sockets;

namespace OvirtSpm.Api.Client;

/// <summary>HTTP with the node of this host over its own socket, and over TCP with those to which it sends its callers on.</summary>
static class LocalSocket
{
    /// <summary>Of an address such as <c>unix:///run/spm/api.sock</c>.</summary>
    public const string Scheme = "unix";

    /// <summary>Stands for the node behind the socket; no other host can have this name.</summary>
    public static readonly Uri Node = new("http://this-host.invalid/");

    public static string AddressOf(string path) => $"{Scheme}://{path}";

    /// <summary>Somebody answers there, and this user may ask.</summary>
    public static bool Answers(string path)
    {
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            socket.Connect(new UnixDomainSocketEndPoint(path));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    public static ValueTask<Stream> ConnectAsync(string path, DnsEndPoint host, CancellationToken stop) =>
        NodeSocket.ConnectAsync(host.Host == Node.Host ? new UnixDomainSocketEndPoint(path) : host, stop);
}

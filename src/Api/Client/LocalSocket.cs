using System.Net;
using System.Net.Sockets;

namespace OvirtSpm.Api.Client;

/// <summary>Connects to this host's node through its Unix socket, and over TCP to the hosts that it redirects to.</summary>
static class LocalSocket
{
    /// <summary>The scheme of an address such as <c>unix:///run/spm/api.sock</c>.</summary>
    public const string Scheme = "unix";

    /// <summary>The placeholder URL for the node behind the socket. No real host can have this name.</summary>
    public static readonly Uri Node = new("http://this-host.invalid/");

    public static string AddressOf(string path) => $"{Scheme}://{path}";

    /// <summary>True if a process listens on the socket and this user may connect to it.</summary>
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

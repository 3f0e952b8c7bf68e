using System.Net;
using System.Net.Sockets;

namespace OvirtSpm.Api.Client;

/// <summary>Connects to a node. A host that is down is detected quickly, while a busy host at either end gets more time.</summary>
static class NodeSocket
{
    const int KeepAliveSeconds = 5, MemberProbes = 120;

    /// <summary>A command has no other evidence about a host, so it gives a silent one a minute.</summary>
    const int ClientProbes = 11;

    /// <summary>The timeout for the TCP handshake, which the peer's kernel completes however busy its processes are.</summary>
    public static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(2);

    /// <summary>
    /// The timeout for the whole setup. A new process must JIT-compile, load OpenSSL and negotiate TLS while it competes with guests for
    /// CPU.
    /// </summary>
    public static readonly TimeSpan ReadyLimit = TimeSpan.FromSeconds(20);

    /// <summary>Whether a connection to a node's API address is accepted. Nothing is sent.</summary>
    public static async Task<bool> AcceptsAsync(string? url) => await ProbeAsync(url) == SocketError.Success;

    /// <returns><see cref="SocketError.ConnectionRefused"/> if the host is on, and no process listens at the address.</returns>
    public static async Task<SocketError> ProbeAsync(string? url)
    {
        if (!Uri.TryCreate(url, UriKind.Absolute, out var node))
        {
            return SocketError.HostNotFound;
        }
        try
        {
            await using var connection = (NetworkStream)await ConnectAsync(new DnsEndPoint(node.IdnHost, node.Port), default);
            // After a reset, the other kernel drops the connection without waking the node.
            connection.Socket.Close(0);
            return SocketError.Success;
        }
        catch (Exception failed) when (failed is SocketException or IOException or TimeoutException or ArgumentException)
        {
            return (failed as SocketException)?.SocketErrorCode ?? SocketError.TimedOut;
        }
    }

    /// <summary>For a node's requests. They outlast ten minutes without a network, unless the host is found to be gone (R61).</summary>
    public static async ValueTask<Stream> ConnectMemberAsync(DnsEndPoint host, CancellationToken stop)
    {
        var stream = (NetworkStream)await ConnectAsync(host, stop);
        stream.Socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, MemberProbes);
        OpenConnections.Add(stream.Socket, host);
        return stream;
    }

    /// <exception cref="TimeoutException">Nothing answered within <see cref="AnswerLimit"/>.</exception>
    public static async ValueTask<Stream> ConnectAsync(EndPoint node, CancellationToken stop)
    {
        var socket = node is UnixDomainSocketEndPoint
            ? new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified)
            : CreateTcpSocket();
        try
        {
            // The timeout starts only after the connect call has been issued. A slow name server says nothing about the host.
            var connecting = node is DnsEndPoint named && !IPAddress.TryParse(named.Host, out _)
                ? socket.ConnectAsync(await Dns.GetHostAddressesAsync(named.Host, stop), named.Port, stop)
                : socket.ConnectAsync(node, stop);
            await WaitForAnswerAsync(socket, connecting.AsTask(), AnswerLimit, stop);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>R32: an overloaded process may notice the timeout before the connection, which is no failure of the other host.</summary>
    internal static async Task WaitForAnswerAsync(Socket socket, Task connecting, TimeSpan limit, CancellationToken stop)
    {
        try
        {
            await connecting.WaitAsync(limit, stop);
        }
        catch (TimeoutException) when (socket.ProtocolType == ProtocolType.Tcp && IsEstablished(socket))
        {
            await connecting;
        }
    }

    /// <summary>A host that loses power closes no connection. After its reboot, a probe ends each one before a request uses it.</summary>
    static Socket CreateTcpSocket()
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, KeepAliveSeconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, KeepAliveSeconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, ClientProbes);
        return socket;
    }

    static bool IsEstablished(Socket socket)
    {
        // The state is the first byte of struct tcp_info.
        const int TcpInfo = 11, Established = 1;
        Span<byte> state = stackalloc byte[1];
        return socket.GetRawSocketOption((int)SocketOptionLevel.Tcp, TcpInfo, state) == 1 && state[0] == Established;
    }
}

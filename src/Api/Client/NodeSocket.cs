using System.Net;
using System.Net.Sockets;

namespace OvirtSpm.Api.Client;

/// <summary>A connection to a node. A machine that is off is known soon; one that is busy, this one included, has time.</summary>
static class NodeSocket
{
    /// <summary>For the other end's kernel, which answers however busy its programs are.</summary>
    public static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(2);

    /// <summary>For all of it: a command that has just started compiles its code, loads OpenSSL and shakes hands, beside the guests of its host.</summary>
    public static readonly TimeSpan ReadyLimit = TimeSpan.FromSeconds(20);

    /// <exception cref="TimeoutException">Nothing answered within <see cref="AnswerLimit"/>.</exception>
    public static async ValueTask<Stream> ConnectAsync(EndPoint node, CancellationToken stop)
    {
        var socket = node is UnixDomainSocketEndPoint
            ? new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified)
            : new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            // The limit runs from when the call is made.
            await socket.ConnectAsync(node, stop).AsTask().WaitAsync(AnswerLimit, stop);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}

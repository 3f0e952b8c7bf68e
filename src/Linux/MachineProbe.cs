using System.Net.Sockets;

namespace OvirtSpm.Linux;

/// <summary>R38: finds out whether another machine is on the network, whether or not its node runs.</summary>
static class MachineProbe
{
    /// <summary>Long enough for two retransmissions of a lost SYN.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(3.5);

    /// <summary>A refused connection is an answer.</summary>
    public static async Task<bool> AnswersAsync(string url)
    {
        try
        {
            var address = new Uri(url);
            using var client = new TcpClient();
            using var limit = new CancellationTokenSource(Limit);
            await client.ConnectAsync(address.IdnHost, address.Port, limit.Token);
            return true;
        }
        catch (OperationCanceledException)
        {
            return false;
        }
        catch (Exception failed) when (failed is SocketException or UriFormatException)
        {
            // A name that does not resolve, or a failure of this host's own network, is no evidence against the other one.
            return failed is not SocketException
            {
                SocketErrorCode: SocketError.HostUnreachable or SocketError.HostDown or SocketError.TimedOut,
            };
        }
    }
}

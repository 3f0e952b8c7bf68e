using System.Net;
using System.Net.Sockets;
using OvirtSpm.Coordination.Hosts;

namespace OvirtSpm.Linux;

/// <summary>R38: finds out whether another machine is on the network, whether or not its node runs.</summary>
static class MachineProbe
{
    /// <summary>Long enough for two retransmissions of a lost SYN.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(3.5);

    public static Task<HostSign> ProbeAsync(string url) => ProbeAsync(url, Dns.GetHostAddressesAsync);

    internal static async Task<HostSign> ProbeAsync(string url, Func<string, Task<IPAddress[]>> resolve)
    {
        if (!Uri.TryCreate(url, UriKind.Absolute, out var uri))
        {
            return HostSign.Unknown;
        }
        var addresses = await ResolveAsync(uri.IdnHost, resolve);
        // All addresses are tried at once, so that one without a route or an answer does not hide another.
        using var limit = new CancellationTokenSource(Limit);
        var connections = addresses.Select(address => ConnectAsync(address, uri.Port, limit.Token)).ToList();
        var sign = HostSign.Unknown;
        await foreach (var connection in Task.WhenEach(connections))
        {
            var result = await connection;
            if (result == HostSign.Answers)
            {
                await limit.CancelAsync();
                return result;
            }
            if (result == HostSign.Silent)
            {
                sign = result;
            }
        }
        return sign;
    }

    internal static HostSign SignOf(SocketError error) => error switch
    {
        // A connection is reset only after it was accepted.
        SocketError.ConnectionRefused or SocketError.ConnectionReset => HostSign.Answers,
        SocketError.HostUnreachable or SocketError.HostDown or SocketError.TimedOut => HostSign.Silent,
        // "Network unreachable" comes from a router that has lost the host, and also from a failure of this host's own network.
        _ => HostSign.Unknown,
    };

    /// <summary>This has its own time limit, because the silence of a name server is not that of the host.</summary>
    static async Task<IPAddress[]> ResolveAsync(string name, Func<string, Task<IPAddress[]>> resolve)
    {
        if (IPAddress.TryParse(name, out var address))
        {
            return [address];
        }
        try
        {
            return await resolve(name).WaitAsync(Limit);
        }
        catch (Exception failed) when (failed is SocketException or TimeoutException or ArgumentException)
        {
            return [];
        }
    }

    static async Task<HostSign> ConnectAsync(IPAddress address, int port, CancellationToken limit)
    {
        try
        {
            using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(address, port, limit);
            return HostSign.Answers;
        }
        catch (OperationCanceledException)
        {
            return HostSign.Silent;
        }
        catch (SocketException failed)
        {
            return SignOf(failed.SocketErrorCode);
        }
    }
}

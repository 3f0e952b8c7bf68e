using System.Globalization;
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using OvirtSpm.Node.Startup;

namespace OvirtSpm.Node.Setup;

/// <summary>Determines the address at which other hosts can reach this one.</summary>
static class OwnAddress
{
    static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Returns the address of the default route's interface, or else the host's only address.</summary>
    /// <exception cref="Refusal">The host has no address, or several to choose from.</exception>
    public static IPAddress Choose()
    {
        var all = ThisHost.Addresses().OrderBy(address => address.AddressFamily != AddressFamily.InterNetwork).ToList();
        var outside = File.Exists("/proc/net/route") ? OutsideOf(File.ReadLines("/proc/net/route")) : null;
        var there = NetworkInterface.GetAllNetworkInterfaces().FirstOrDefault(one => one.Name == outside)?.GetIPProperties().UnicastAddresses.Select(one => one.Address).FirstOrDefault(all.Contains);
        return there ?? all.Where(address => address.AddressFamily == all[0].AddressFamily).ToList() switch
        {
            [var only] => only,
            [] => throw NoNetwork(),
            var several => throw Refusal.Conflict($"this host has several addresses: {string.Join(", ", several)}. Use --address to "
                + "specify the one at which other hosts reach it."),
        };
    }

    /// <summary>Returns the source address that this host uses to connect to another host of the pool.</summary>
    /// <param name="url">That host's API address.</param>
    /// <exception cref="Refusal">The host is unreachable.</exception>
    public static async Task<IPAddress> TowardsAsync(string host, string url)
    {
        var there = new Uri(url);
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        using var limit = new CancellationTokenSource(ConnectTimeout);
        try
        {
            await socket.ConnectAsync(there.DnsSafeHost, there.Port, limit.Token);
            var own = ((IPEndPoint)socket.LocalEndPoint!).Address;
            return own.IsIPv4MappedToIPv6 ? own.MapToIPv4() : own;
        }
        catch (Exception silent) when (silent is SocketException or OperationCanceledException)
        {
            throw Refusal.Unavailable(
                $"this host cannot reach {host} at {there.Authority}: "
                + $"{(silent is SocketException failed ? failed.Message : $"no response within {ConnectTimeout.TotalSeconds:0} s")}. "
                + (NodeAddress.IsForOwnHostOnly(url) ? NodeAddress.Advice("that node", url)
                    : "Check the network between the two, and open TCP ports 7400 and 8400 in their firewalls"));
        }
    }

    /// <remarks>A wildcard address can be bound, but other hosts cannot connect to it, so it does not count.</remarks>
    public static bool IsOwn(IPAddress address)
    {
        using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(new IPEndPoint(address, 0));
            return !address.Equals(IPAddress.Any) && !address.Equals(IPAddress.IPv6Any);
        }
        catch (SocketException)
        {
            return false;
        }
    }

    /// <summary>Whether the address or name in a URL is this machine's.</summary>
    public static bool LeadsHere(string url)
    {
        try
        {
            return Uri.TryCreate(url, UriKind.Absolute, out var there) && Dns.GetHostAddresses(there.DnsSafeHost).Any(IsOwn);
        }
        catch (Exception unknown) when (unknown is SocketException or ArgumentException)
        {
            return false;
        }
    }

    /// <summary>The interface of the default route with the lowest metric.</summary>
    internal static string? OutsideOf(IEnumerable<string> table) => table.Skip(1).Select(line => line.Split('\t')).Where(columns => columns.Length > 7 && columns[1] == "00000000" && columns[7] == "00000000")
        .MinBy(columns => int.Parse(columns[6], CultureInfo.InvariantCulture))?[0];

    static Refusal NoNetwork() => Refusal.Unavailable(
        "this host has no address at which other hosts could reach it. Connect it to their network, or specify --address.");
}

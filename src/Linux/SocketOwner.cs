using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace OvirtSpm.Linux;

/// <summary>Which user of this machine is at the other end of a connection.</summary>
static class SocketOwner
{
    const int SOL_SOCKET = 1, SO_PEERCRED = 17;

    /// <summary>The peer's uid at the time that it connected.</summary>
    public static uint OfUnix(Socket connection)
    {
        // struct ucred: process, user, group.
        Span<uint> credentials = stackalloc uint[3];
        connection.GetRawSocketOption(SOL_SOCKET, SO_PEERCRED, MemoryMarshal.AsBytes(credentials));
        return credentials[1];
    }

    /// <summary>The uid that owns the client's end of a local TCP connection.</summary>
    /// <returns>Null if no such established connection is found.</returns>
    public static uint? OfTcp(IPEndPoint client, IPEndPoint server)
    {
        var (from, to) = (Plain(client), Plain(server));
        return SocketDiagnosis.OwnerOf(from, to) ?? InTables(from, to);
    }

    /// <summary>
    /// The fallback for kernels without sock_diag. It scans all connections, and may miss one if the table changes meanwhile.
    /// </summary>
    /// <param name="folder">The directory with the socket tables of this process's network namespace.</param>
    internal static uint? InTables(IPEndPoint from, IPEndPoint to, string folder = "/proc/net") =>
        // IPv4 connections of dual-stack sockets, which .NET's HttpClient uses, are listed in the IPv6 table.
        (from.AddressFamily == AddressFamily.InterNetwork ? Find(Path.Combine(folder, "tcp"), from, to) : null)
        ?? Find(Path.Combine(folder, "tcp6"), Wide(from), Wide(to));

    static uint? Find(string table, IPEndPoint client, IPEndPoint server)
    {
        const int UidColumn = 7, InodeColumn = 9;
        const string Established = "01";
        var wanted = $" {Shown(client)} {Shown(server)} {Established} ";
        // Without IPv6 there is no second table.
        foreach (var line in File.Exists(table) ? File.ReadLines(table) : [])
        {
            if (line.Contains(wanted, StringComparison.Ordinal) && line.Split(' ', StringSplitOptions.RemoveEmptyEntries) is var columns && columns[InodeColumn] != "0")
            {
                return uint.Parse(columns[UidColumn], CultureInfo.InvariantCulture);
            }
        }
        return null;
    }

    /// <summary>Formats an endpoint as in /proc/net/tcp: the address as 32-bit words in host byte order.</summary>
    static string Shown(IPEndPoint end) =>
        $"{string.Concat(MemoryMarshal.Cast<byte, uint>(end.Address.GetAddressBytes()).ToArray().Select(word => word.ToString("X8", CultureInfo.InvariantCulture)))}:{end.Port:X4}";

    static IPEndPoint Plain(IPEndPoint end) => end.Address.IsIPv4MappedToIPv6 ? new IPEndPoint(end.Address.MapToIPv4(), end.Port) : end;

    static IPEndPoint Wide(IPEndPoint end) => new(end.Address.MapToIPv6(), end.Port);
}

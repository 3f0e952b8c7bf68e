using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace OvirtSpm.Linux;

/// <summary>Which user of this machine is at the other end of a connection.</summary>
static class SocketOwner
{
    const int SOL_SOCKET = 1, SO_PEERCRED = 17;

    /// <summary>Whoever connected to a Unix socket, as the kernel noted it then.</summary>
    public static uint OfUnix(Socket connection)
    {
        // struct ucred: process, user, group.
        Span<uint> credentials = stackalloc uint[3];
        connection.GetRawSocketOption(SOL_SOCKET, SO_PEERCRED, MemoryMarshal.AsBytes(credentials));
        return credentials[1];
    }

    /// <summary>Whoever holds the other end of a TCP connection that stays on this machine.</summary>
    /// <param name="client">The other end.</param>
    /// <param name="server">This end.</param>
    /// <returns>Null when it is not open, or not seen.</returns>
    public static uint? OfTcp(IPEndPoint client, IPEndPoint server)
    {
        var (from, to) = (Plain(client), Plain(server));
        return SocketDiagnosis.OwnerOf(from, to) ?? InTables(from, to);
    }

    /// <summary>For kernels without sock_diag. Reading takes as long as there are connections, and a table that changes meanwhile may miss a line.</summary>
    /// <param name="folder">The tables of the network namespace in which this process is.</param>
    internal static uint? InTables(IPEndPoint from, IPEndPoint to, string folder = "/proc/net") =>
        // A socket for both families, as .NET's HttpClient uses, has its IPv4 connections in the table of IPv6.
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

    /// <summary>Word by word in the byte order of the machine, as the kernel prints them.</summary>
    static string Shown(IPEndPoint end) =>
        $"{string.Concat(MemoryMarshal.Cast<byte, uint>(end.Address.GetAddressBytes()).ToArray().Select(word => word.ToString("X8", CultureInfo.InvariantCulture)))}:{end.Port:X4}";

    static IPEndPoint Plain(IPEndPoint end) => end.Address.IsIPv4MappedToIPv6 ? new IPEndPoint(end.Address.MapToIPv4(), end.Port) : end;

    static IPEndPoint Wide(IPEndPoint end) => new(end.Address.MapToIPv6(), end.Port);
}

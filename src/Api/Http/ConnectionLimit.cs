using System.Globalization;
using System.Net;
using Microsoft.AspNetCore.Connections;

namespace OvirtSpm.Api.Http;

/// <summary>
/// Limits the connections to the node's port, so that unauthenticated clients cannot use up the file descriptors that guests' disks and the
/// LUN need.
/// </summary>
/// <param name="most">The total limit. One address gets at most half, so that it cannot lock out the other hosts.</param>
/// <param name="warn">Called when the server starts refusing connections.</param>
sealed class ConnectionLimit(int most, Action<string>? warn)
{
    const int MaxConnections = 16384;

    readonly Dictionary<IPAddress, int> open = [];
    int total;
    bool hasWarned;

    /// <summary>The connection limit: a quarter of the files that this process may open, but at most 16384.</summary>
    public static int OfThisProcess() =>
        File.ReadLines("/proc/self/limits").FirstOrDefault(line => line.StartsWith("Max open files", StringComparison.Ordinal))
            ?.Split(' ', StringSplitOptions.RemoveEmptyEntries) is [_, _, _, var soft, ..]
        && int.TryParse(soft, CultureInfo.InvariantCulture, out var files) ? Math.Min(MaxConnections, files / 4) : MaxConnections;

    public ConnectionDelegate Guard(ConnectionDelegate next) => async connection =>
    {
        var address = (connection.RemoteEndPoint as IPEndPoint)?.Address ?? IPAddress.None;
        if (!TryEnter(address))
        {
            connection.Abort();
            return;
        }
        try
        {
            await next(connection);
        }
        finally
        {
            Leave(address);
        }
    };

    bool TryEnter(IPAddress address)
    {
        lock (open)
        {
            var own = open.GetValueOrDefault(address);
            if (total < most && own < most / 2)
            {
                (open[address], total) = (own + 1, total + 1);
                return true;
            }
            if (!hasWarned)
            {
                hasWarned = true;
                warn?.Invoke($"refused a connection from {address}, which has {own} of {total} open connections. "
                    + $"The limits are {most / 2} for one address and {most} in total");
            }
            return false;
        }
    }

    void Leave(IPAddress address)
    {
        lock (open)
        {
            hasWarned &= --total > most / 4;
            if (--open[address] == 0)
            {
                open.Remove(address);
            }
        }
    }
}

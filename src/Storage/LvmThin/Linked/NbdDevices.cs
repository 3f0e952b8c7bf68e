using System.Globalization;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using OvirtSpm.DataPath.Nbd.Client;
using OvirtSpm.Linux;

namespace OvirtSpm.Storage.LvmThin.Linked;

/// <summary>
/// Manages kernel NBD devices that read from a Unix socket. They outlive this process, and are identified by the socket's path.
/// </summary>
/// <remarks>
/// Each device has a single connection. With several, the kernel drops one that is silent for 30 s, as when a template's source is down;
/// with one, it waits. If the server exits, requests wait for a reconnection and are then resent.
/// </remarks>
static class NbdDevices
{
    /// <summary>
    /// The dead connection timeout. It is ten years because there is no value for "forever": 0 fails requests immediately.
    /// </summary>
    const ulong DeadTimeoutSeconds = 10UL * 365 * 24 * 3600;

    const ulong HasFlags = 1, ReadOnly = 2;

    /// <summary>
    /// The smallest sector size, so that a guest's sector size does not change when its disk is unlinked from the template.
    /// </summary>
    const ulong BlockBytes = 512;

    /// <summary>How often the kernel rechecks a request that was in flight when the server exited.</summary>
    const string IoTimeoutMilliseconds = "5000";

    /// <summary>Reconnects the socket's device, if it has one, after a restart of the server.</summary>
    public static async Task ReconnectAsync(string socketPath, string export, CancellationToken stop)
    {
        if (Find(socketPath) is not null)
        {
            await ConnectAsync(socketPath, export, stop);
        }
    }

    /// <summary>Connects a new device to the socket, or reconnects its existing device if that has lost its connection.</summary>
    /// <param name="socketPath">The socket, whose path the kernel stores as the device's backend identifier.</param>
    /// <returns>The NBD device's number, as <c>MAJOR:MINOR</c>.</returns>
    /// <exception cref="Refusal">The kernel has no NBD client, or rejected the request.</exception>
    /// <exception cref="IOException">No server is listening on the socket.</exception>
    public static async Task<string> ConnectAsync(string socketPath, string export, CancellationToken stop)
    {
        var family = await FamilyAsync();
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        long size;
        try
        {
            await socket.ConnectAsync(new UnixDomainSocketEndPoint(socketPath), stop);
            // Disposing of the stream must not shut the socket down, because the kernel takes it over after the handshake.
            await using var stream = new NetworkStream(socket, ownsSocket: false);
            size = (await NbdGreeting.NegotiateAsync(stream, export, withMap: false, stop)).SizeBytes;
        }
        catch (SocketException failed)
        {
            throw new IOException($"no server responds at {socketPath}: {failed.Message}", failed);
        }
        var connection = NbdNetlink.Connection((int)socket.Handle);
        if (Find(socketPath) is { } there)
        {
            // The kernel uses the new connection only if the old one is dead.
            var (refused, _) = NbdNetlink.Ask(family, NbdNetlink.Reconfigure, [.. NbdNetlink.Number(NbdNetlink.Index, (uint)there), .. NbdNetlink.Text(NbdNetlink.Backend, socketPath), .. connection]);
            if (refused == 0)
            {
                return NumberOf(there);
            }
            throw Refusal.Unavailable($"cannot reconnect {PathOf(there)}: {Errno.Text(refused)}. See the kernel log.");
        }
        // Without an index, the kernel picks or creates a free device, so concurrent callers do not collide.
        var (errno, answer) = NbdNetlink.Ask(
            family, NbdNetlink.Connect,
            [
                .. NbdNetlink.Number(NbdNetlink.SizeBytes, (ulong)size), .. NbdNetlink.Number(NbdNetlink.BlockSizeBytes, BlockBytes), .. NbdNetlink.Number(NbdNetlink.Timeout, 0UL),
                .. NbdNetlink.Number(NbdNetlink.ServerFlags, HasFlags | ReadOnly),
                .. NbdNetlink.Number(NbdNetlink.DeadConnectionTimeout, DeadTimeoutSeconds),
                .. NbdNetlink.Text(NbdNetlink.Backend, socketPath), .. connection,
            ],
            NbdNetlink.Index);
        if (errno != 0 || answer is not { Length: >= 4 })
        {
            throw Refusal.Unavailable($"cannot connect an NBD device to {socketPath}: {Errno.Text(errno)}. All devices may be busy: "
                + "'ls /sys/block/nbd*/pid' shows those in use.");
        }
        var index = (int)MemoryMarshal.Read<uint>(answer);
        File.WriteAllText($"/sys/block/nbd{index}/queue/io_timeout", IoTimeoutMilliseconds);
        return NumberOf(index);
    }

    /// <summary>Disconnects the socket's device, which must not be open.</summary>
    public static async Task DisconnectAsync(string socketPath)
    {
        if (Find(socketPath) is { } index && NbdNetlink.Ask(await FamilyAsync(), NbdNetlink.Disconnect, NbdNetlink.Number(NbdNetlink.Index, (uint)index)).Errno is var errno and not 0)
        {
            throw Refusal.Unavailable($"cannot disconnect {PathOf(index)}: {Errno.Text(errno)}.");
        }
    }

    /// <summary>Lists the sockets in a directory that have an NBD device, and whether a map uses that device.</summary>
    public static IReadOnlyList<(string SocketPath, bool IsUsed)> List(string folder) =>
    [
        .. Directory.EnumerateDirectories("/sys/block", "nbd*").Select(place => (SocketPath: SocketOf(place), IsUsed: Directory.EnumerateFileSystemEntries($"{place}/holders").Any()))
            .Where(device => device.SocketPath?.StartsWith($"{folder}/", StringComparison.Ordinal) == true).Select(device => (device.SocketPath!, device.IsUsed)),
    ];

    static string PathOf(int index) => $"/dev/nbd{index.ToString(CultureInfo.InvariantCulture)}";

    static string NumberOf(int index) => File.ReadAllText($"/sys/block/nbd{index}/dev").Trim();

    static int? Find(string socketPath)
    {
        foreach (var place in Directory.EnumerateDirectories("/sys/block", "nbd*"))
        {
            if (SocketOf(place) == socketPath)
            {
                return int.Parse(Path.GetFileName(place).AsSpan(3), NumberStyles.None, CultureInfo.InvariantCulture);
            }
        }
        return null;
    }

    /// <returns>The device's backend identifier; null if it has none.</returns>
    static string? SocketOf(string place)
    {
        try
        {
            return File.ReadAllText($"{place}/backend").TrimEnd('\n');
        }
        catch (Exception none) when (none is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    static async Task<ushort> FamilyAsync()
    {
        if (NbdNetlink.FindFamily() is { } there)
        {
            return there;
        }
        await HostTool.CaptureAsync("kmod", "modprobe", "nbd");
        return NbdNetlink.FindFamily()
            ?? throw Refusal.Unavailable("the kernel has no NBD client: load the nbd module ('modprobe nbd'), "
                + "or omit --now to fetch the template first.");
    }
}

using System.Globalization;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using OvirtSpm.DataPath.Nbd.Client;
using OvirtSpm.Linux;

namespace OvirtSpm.Storage.LvmThin.Linked;

/// <summary>Block devices of this host that read from a server on a Unix socket. They stay when this process ends, and are found again by that socket.</summary>
/// <remarks>
/// One connection each. With several the kernel gives one up that does not answer for half a minute, as when a template's own server is away;
/// with one it waits. When the server is gone, requests wait until it is connected again, and are sent once more.
/// </remarks>
static class NbdDevices
{
    /// <summary>"For ever" would be an error at once.</summary>
    const ulong PatienceSeconds = 10UL * 365 * 24 * 3600;

    const ulong HasFlags = 1, ReadOnly = 2;

    /// <summary>As small as any disk's, so that guests see the same sectors when they do not read from it any more.</summary>
    const ulong BlockBytes = 512;

    /// <summary>How often a request that was under way when the server ended is looked at.</summary>
    const string LookMilliseconds = "5000";

    /// <summary>A server that was killed is there again: its clients go on.</summary>
    public static async Task ReconnectAsync(string socketPath, string export, CancellationToken stop)
    {
        if (Find(socketPath) is not null)
        {
            await ConnectAsync(socketPath, export, stop);
        }
    }

    /// <summary>Connects a device, or the one of this socket again if its server has ended since.</summary>
    /// <param name="socketPath">The kernel keeps it as the device's name.</param>
    /// <returns>Its device number, <c>MAJOR:MINOR</c>.</returns>
    /// <exception cref="Refusal">This kernel has no NBD client, or refused.</exception>
    /// <exception cref="IOException">Nobody answers at the socket.</exception>
    public static async Task<string> ConnectAsync(string socketPath, string export, CancellationToken stop)
    {
        var family = await FamilyAsync();
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        long size;
        try
        {
            await socket.ConnectAsync(new UnixDomainSocketEndPoint(socketPath), stop);
            // It must not say goodbye when it is disposed: the kernel goes on where it ends.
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
            // The kernel takes the connection only where it has lost one.
            var (refused, _) = NbdNetlink.Ask(family, NbdNetlink.Reconfigure, [.. NbdNetlink.Number(NbdNetlink.Index, (uint)there), .. NbdNetlink.Text(NbdNetlink.Backend, socketPath), .. connection]);
            if (refused == 0)
            {
                return NumberOf(there);
            }
            throw Refusal.Unavailable($"cannot reconnect {PathOf(there)}: {Errno.Text(refused)}. See the kernel log.");
        }
        // Without a number the kernel chooses a free one, or makes one: two who ask at once get two.
        var (errno, answer) = NbdNetlink.Ask(
            family, NbdNetlink.Connect,
            [
                .. NbdNetlink.Number(NbdNetlink.SizeBytes, (ulong)size), .. NbdNetlink.Number(NbdNetlink.BlockSizeBytes, BlockBytes), .. NbdNetlink.Number(NbdNetlink.Timeout, 0UL),
                .. NbdNetlink.Number(NbdNetlink.ServerFlags, HasFlags | ReadOnly), .. NbdNetlink.Number(NbdNetlink.DeadConnectionTimeout, PatienceSeconds), .. NbdNetlink.Text(NbdNetlink.Backend, socketPath), .. connection,
            ],
            NbdNetlink.Index);
        if (errno != 0 || answer is not { Length: >= 4 })
        {
            throw Refusal.Unavailable($"cannot connect an NBD device to {socketPath}: {Errno.Text(errno)}. All devices may be busy: "
                + "'ls /sys/block/nbd*/pid' shows those in use.");
        }
        var index = (int)MemoryMarshal.Read<uint>(answer);
        File.WriteAllText($"/sys/block/nbd{index}/queue/io_timeout", LookMilliseconds);
        return NumberOf(index);
    }

    /// <summary>Nobody must have it open.</summary>
    public static async Task DisconnectAsync(string socketPath)
    {
        if (Find(socketPath) is { } index && NbdNetlink.Ask(await FamilyAsync(), NbdNetlink.Disconnect, NbdNetlink.Number(NbdNetlink.Index, (uint)index)).Errno is var errno and not 0)
        {
            throw Refusal.Unavailable($"cannot disconnect {PathOf(index)}: {Errno.Text(errno)}.");
        }
    }

    /// <summary>Sockets in a folder that devices of this host read from, and whether a map lies above each.</summary>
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

    /// <returns>Null: it is free, or somebody else's.</returns>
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
        await HostTool.AskAsync("kmod", "modprobe", "nbd");
        return NbdNetlink.FindFamily()
            ?? throw Refusal.Unavailable("the kernel has no NBD client: load the nbd module ('modprobe nbd'), "
                + "or omit --now to fetch the template first.");
    }
}

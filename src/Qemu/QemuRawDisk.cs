using System.Net.Sockets;
using OvirtSpm.DataPath.Nbd.Client;

namespace OvirtSpm.Qemu;

/// <summary>Accesses an image's guest-visible contents, as an NBD client of the qemu-storage-daemon that has the image open.</summary>
sealed class QemuRawDisk : IRawDisk
{
    const int LongestZero = 1 << 30;
    const uint NoSpace = 28, NotPermitted = 1;

    readonly IAsyncDisposable served;
    readonly StorageDaemon daemon;
    readonly NbdClient client;
    readonly string name, advice;

    QemuRawDisk(IAsyncDisposable served, StorageDaemon daemon, NbdClient client, string name, string advice) =>
        (this.served, this.daemon, this.client, this.name, this.advice) = (served, daemon, client, name, advice);

    public long SizeBytes => client.SizeBytes;

    public bool IsBlank { get; private init; }

    /// <summary>Takes ownership of the exports and the daemon. They are disposed with the disk, or immediately if opening fails.</summary>
    /// <param name="name">The disk's name, for error messages.</param>
    /// <param name="advice">The advice to append to an I/O error.</param>
    public static async Task<QemuRawDisk> OpenAsync(
        IAsyncDisposable served, Func<Task<StorageDaemon>> open, bool writable, string name, CancellationToken stop,
        string advice = "See the node's log; it is safe to resend the same data", bool isBlank = false)
    {
        StorageDaemon? daemon = null;
        try
        {
            daemon = await open();
            await daemon.ExportAsync(stop, writable);
            var client = await NbdClient.ConnectAsync(daemon.Socket, StorageDaemon.ExportName, stop);
            return new QemuRawDisk(served, daemon, client, name, advice) { IsBlank = isBlank };
        }
        catch
        {
            await (daemon?.DisposeAsync() ?? ValueTask.CompletedTask);
            await served.DisposeAsync();
            throw;
        }
    }

    public async Task ReadAsync(long offsetBytes, Memory<byte> buffer, CancellationToken stop) => Check(await AskAsync(() => client.ReadAsync(offsetBytes, buffer, stop)), "read");

    // Ignores cancellation: the caller must not reuse the buffer while the request is still in flight.
    public async Task WriteAsync(long offsetBytes, ReadOnlyMemory<byte> data, CancellationToken stop) =>
        Check(await AskAsync(() => client.WriteAsync(offsetBytes, data, CancellationToken.None)), "written");

    public async Task ZeroAsync(long offsetBytes, long lengthBytes, CancellationToken stop)
    {
        for (var done = 0L; done < lengthBytes; done += LongestZero)
        {
            stop.ThrowIfCancellationRequested();
            var step = (int)Math.Min(LongestZero, lengthBytes - done);
            Check(await AskAsync(() => client.ZeroAsync(offsetBytes + done, step, CancellationToken.None)), "written");
        }
    }

    public async Task FlushAsync(CancellationToken stop) => Check(await AskAsync(() => client.FlushAsync(CancellationToken.None)), "flushed");

    public async Task<IReadOnlyList<DiskRun>> RunsAsync(CancellationToken stop)
    {
        try
        {
            // Block status needs structured replies, with which QEMU would also query it for every read. It gets its own connection.
            await using var mapped = await NbdClient.ConnectAsync(
                new UnixDomainSocketEndPoint(daemon.Socket), name, StorageDaemon.ExportName, withMap: true, stop);
            return await NbdRuns.ReadAsync(mapped, [new(0, SizeBytes, Zero: false)], NbdRuns.IsZero, stop);
        }
        catch (IOException failed)
        {
            throw Refusal.Unavailable($"reading the allocation map of {name} failed: {failed.Message}");
        }
    }

    public async ValueTask DisposeAsync()
    {
        await client.DisposeAsync();
        await daemon.DisposeAsync();
        await served.DisposeAsync();
    }

    async Task<uint> AskAsync(Func<Task<uint>> ask)
    {
        try
        {
            return await ask();
        }
        catch (IOException gone)
        {
            throw Refusal.Unavailable($"{name} is no longer reachable: {gone.Message}");
        }
    }

    void Check(uint error, string done)
    {
        switch (error)
        {
            case 0:
                return;
            case NoSpace:
                throw Refusal.NoSpace($"{name} was not {done}: the pool is full. Delete volumes or add a device, then resend the data.");
            case NotPermitted:
                throw Refusal.NotLeader($"{name} was not {done}: this host is no longer the SPM.");
            default:
                throw Refusal.Unavailable($"{name} was not {done}: error {error}. {advice}.");
        }
    }
}

using System.Net.Sockets;
using OvirtSpm.DataPath.Nbd.Client;

namespace OvirtSpm.Qemu;

/// <summary>Reads an image's guest-visible contents, as an NBD client of the qemu-storage-daemon that has the image open.</summary>
sealed class QemuRawDisk : IRawDisk
{
    readonly IAsyncDisposable served;
    readonly StorageDaemon daemon;
    readonly NbdClient client;
    readonly string name, advice;

    QemuRawDisk(IAsyncDisposable served, StorageDaemon daemon, NbdClient client, string name, string advice) =>
        (this.served, this.daemon, this.client, this.name, this.advice) = (served, daemon, client, name, advice);

    public long SizeBytes => client.SizeBytes;

    /// <summary>Takes ownership of the exports and the daemon. They are disposed with the disk, or immediately if opening fails.</summary>
    /// <param name="name">The disk's name, for error messages.</param>
    /// <param name="advice">The advice to append to an I/O error.</param>
    public static async Task<QemuRawDisk> OpenAsync(
        IAsyncDisposable served, Func<Task<StorageDaemon>> open, string name, string advice, CancellationToken stop)
    {
        StorageDaemon? daemon = null;
        try
        {
            daemon = await open();
            await daemon.ExportAsync(stop);
            var client = await NbdClient.ConnectAsync(daemon.Socket, StorageDaemon.ExportName, stop);
            return new QemuRawDisk(served, daemon, client, name, advice);
        }
        catch
        {
            await (daemon?.DisposeAsync() ?? ValueTask.CompletedTask);
            await served.DisposeAsync();
            throw;
        }
    }

    public async Task ReadAsync(long offsetBytes, Memory<byte> buffer, CancellationToken stop)
    {
        try
        {
            if (await client.ReadAsync(offsetBytes, buffer, stop) is not 0 and var error)
            {
                throw Refusal.Unavailable($"{name} was not read: error {error}. {advice}.");
            }
        }
        catch (IOException gone)
        {
            throw Refusal.Unavailable($"{name} is no longer reachable: {gone.Message}");
        }
    }

    public Task WriteAsync(long offsetBytes, ReadOnlyMemory<byte> data, CancellationToken stop) => throw new NotSupportedException();

    public Task ZeroAsync(long offsetBytes, long lengthBytes, CancellationToken stop) => throw new NotSupportedException();

    public Task FlushAsync(CancellationToken stop) => throw new NotSupportedException();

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
}

using System.Buffers;
using OvirtSpm.Formats.Foreign;

namespace OvirtSpm.Api.Client;

/// <summary>Makes of a raw disk in a file a new file of another format.</summary>
delegate Task ConvertFile(string raw, string path, DiskFormat format, IProgress<double> progress, CancellationToken stop);

/// <summary>Brings disks in and out through the SPM: the files are this host's, the contents go over HTTP, and what reads as zeros does not.</summary>
/// <param name="open">What a file reads as.</param>
sealed class RemoteTransfer(string url, Func<ImageSource, CancellationToken, Task<IRawDisk>> open, ConvertFile convert) : IFileTransfer
{
    const int PieceBytes = 4 << 20, InFlight = 4;

    readonly NodeClient asked = TokenClient.OfUser(url);
    readonly RequestIds ids = new(0, Guid.NewGuid());

    public async Task<VolumeReply> ImportAsync(CreateVolumeRequest request, ImageSource file, IProgress<double> progress, CancellationToken stop)
    {
        await using var disk = await open(file, stop);
        var runs = await disk.RunsAsync(stop);
        await using var spm = await LeaderAsync();
        var transfer = await spm.BeginUploadAsync(new UploadRequest(file.VirtualSizeBytes, request));
        return await InAsync(spm, transfer.Transfer, stop, async () =>
        {
            await SendAsync(spm, transfer.Transfer, (at, into) => disk.ReadAsync(at, into, CancellationToken.None),
                runs, file.VirtualSizeBytes, progress, stop);
            file.RequireUnchanged();
            return await spm.FinishTransferAsync(transfer.Transfer);
        });
    }

    public async Task ExportAsync(string reference, string path, DiskFormat format, IProgress<double> progress, CancellationToken stop)
    {
        await using var spm = await LeaderAsync();
        var transfer = await spm.BeginDownloadAsync(reference, ids.Next());
        var raw = format == DiskFormat.Raw ? path : path + ".raw";
        try
        {
            await InAsync(spm, transfer.Transfer, stop, async () =>
            {
                await using (var file = new FileStream(raw, FileMode.CreateNew))
                {
                    file.SetLength(transfer.SizeBytes);
                    foreach (var extent in await spm.ExtentsAsync(transfer.Transfer))
                    {
                        await ReceiveAsync(spm, transfer.Transfer, file, extent, at => progress.Report((double)at / transfer.SizeBytes), stop);
                    }
                }
                return await spm.FinishTransferAsync(transfer.Transfer);
            });
            if (raw != path)
            {
                await convert(raw, path, format, progress, stop);
            }
        }
        finally
        {
            if (raw != path)
            {
                File.Delete(raw);
            }
        }
    }

    public async Task ExportSinceAsync(string reference, string since, string path, IProgress<double> progress, CancellationToken stop)
    {
        await using var spm = await LeaderAsync();
        var transfer = await spm.BeginDownloadAsync(reference, ids.Next(), since);
        await InAsync(spm, transfer.Transfer, stop, async () =>
        {
            await using (var file = new FileStream(path, FileMode.CreateNew, FileAccess.Write, FileShare.None, bufferSize: 0, useAsync: true))
            {
                var runs = (await spm.ExtentsAsync(transfer.Transfer)).Select(extent => new DiskRun(extent.Start, extent.Length, extent.Zero, extent.Same ?? false)).ToList();
                await DifferenceImage.WriteAsync(
                    file, transfer.SizeBytes, runs, async (at, buffer) => (await spm.GetAsync(transfer.Transfer, at, buffer.Length)).CopyTo(buffer), progress, stop);
            }
            return await spm.FinishTransferAsync(transfer.Transfer);
        });
    }

    /// <summary>Joins a download from this domain to an upload into another one.</summary>
    public async Task<VolumeReply> CopyAsync(
        CreateVolumeRequest request, RemoteTransfer target, IProgress<double> progress, CancellationToken stop)
    {
        await using var here = await LeaderAsync();
        await using var there = await target.LeaderAsync();
        var download = await here.BeginDownloadAsync(request.Source!, ids.Next());
        return await InAsync(here, download.Transfer, stop, async () =>
        {
            var upload = await there.BeginUploadAsync(new UploadRequest(download.SizeBytes, request with { Source = null }));
            return await InAsync(there, upload.Transfer, stop, async () =>
            {
                // R24: a repeated request finds its upload complete.
                var extents = upload.State == "done" ? [] : await here.ExtentsAsync(download.Transfer);
                await SendAsync(
                    there, upload.Transfer, async (at, into) => (await here.GetAsync(download.Transfer, at, into.Length)).CopyTo(into),
                    extents.Select(extent => new DiskRun(extent.Start, extent.Length, extent.Zero)), download.SizeBytes, progress, stop);
                await here.FinishTransferAsync(download.Transfer);
                return await there.FinishTransferAsync(upload.Transfer);
            });
        });
    }

    public ValueTask DisposeAsync() => asked.DisposeAsync();

    /// <summary>Several pieces are in flight, so that reading, the network and the SPM's writes overlap.</summary>
    static async Task SendAsync(
        NodeClient spm, string transfer, Func<long, Memory<byte>, Task> read, IEnumerable<DiskRun> runs, long sizeBytes,
        IProgress<double> progress, CancellationToken stop)
    {
        Queue<Task> sending = [];
        try
        {
            foreach (var run in runs)
            {
                // QEMU counts whole sectors: what it adds behind the end is not part of the disk.
                for (long at = run.Start, end = Math.Min(run.Start + run.Length, sizeBytes); at < end;)
                {
                    await (sending.Count == InFlight ? sending.Dequeue() : Task.CompletedTask);
                    stop.ThrowIfCancellationRequested();
                    var length = run.Zero ? end - at : Math.Min(PieceBytes, end - at);
                    sending.Enqueue(run.Zero ? ZeroAsync(at, length) : PutAsync(at, (int)length));
                    progress.Report((double)(at += length) / sizeBytes);
                }
            }
        }
        finally
        {
            await Task.WhenAny(Task.WhenAll(sending));
        }
        await Task.WhenAll(sending);

        Task ZeroAsync(long at, long length) => spm.ChangeUploadAsync(transfer, new UploadChange.Zero(at, length));

        async Task PutAsync(long at, int length)
        {
            using var buffer = MemoryPool<byte>.Shared.Rent(PieceBytes);
            var piece = buffer.Memory[..length];
            await read(at, piece);
            await (piece.Span.ContainsAnyExcept((byte)0) ? spm.PutAsync(transfer, at, piece) : ZeroAsync(at, length));
        }
    }

    static async Task ReceiveAsync(NodeClient spm, string transfer, FileStream file, ExtentReply extent, Action<long> came, CancellationToken stop)
    {
        for (var at = extent.Start; !extent.Zero && at < extent.Start + extent.Length; at += PieceBytes)
        {
            stop.ThrowIfCancellationRequested();
            var bytes = await spm.GetAsync(transfer, at, (int)Math.Min(PieceBytes, extent.Start + extent.Length - at));
            if (bytes.AsSpan().IndexOfAnyExcept((byte)0) >= 0)
            {
                await RandomAccess.WriteAsync(file.SafeFileHandle, bytes, at, CancellationToken.None);
            }
            came(at + bytes.Length);
        }
    }

    /// <summary>However it ends, the SPM does not wait for us any longer.</summary>
    static async Task<T> InAsync<T>(NodeClient spm, string transfer, CancellationToken stop, Func<Task<T>> act)
    {
        try
        {
            return await act();
        }
        catch
        {
            // Ctrl-C reaches the tools that read the file, too, and 'spm task cancel' takes the transfer away: what fails then is only a consequence.
            var cancelled = stop.IsCancellationRequested || await StateAsync(spm, transfer) is "cancelling" or "cancelled";
            await spm.EndTaskAsync(transfer);
            if (cancelled && await StateAsync(spm, transfer) == "cancelled")
            {
                throw new WorkCancelledException("the transfer was cancelled and rolled back.");
            }
            throw;
        }
    }

    /// <returns>Null when the SPM does not say.</returns>
    static async Task<string?> StateAsync(NodeClient spm, string transfer)
    {
        try
        {
            return (await spm.TaskAsync(transfer)).State;
        }
        catch (Refusal)
        {
            return null;
        }
    }

    /// <summary>Straight to the SPM: a redirect would send every piece twice. When it is the node that was asked, in the same way: this user may have no other.</summary>
    async Task<NodeClient> LeaderAsync() => await asked.StatusAsync() is { LeaderUrl: { Length: > 0 } leader } status
        ? TokenClient.OfUser(asked.Relays(status) ? asked.Address : leader, spm: SpmSilence.Of(status, leader) with { Silent = null })
        : throw Refusal.Unavailable("there is currently no SPM, or its address is unknown. Try again in a few seconds.");
}

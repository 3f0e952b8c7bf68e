using OvirtSpm.Formats.Foreign;
using OvirtSpm.Formats.Qcow2;
using OvirtSpm.VolumeOps.Copies;

namespace OvirtSpm.Api.Client;

/// <summary>Converts a raw image file to a new file in another format.</summary>
delegate Task ConvertFile(string raw, string path, DiskFormat format, IProgress<double> progress, CancellationToken stop);

/// <summary>Imports and exports local files through a pool's nodes. Zero ranges are not transferred as data.</summary>
/// <param name="open">Opens the guest-visible content of an image file.</param>
sealed class RemoteTransfer(
    ConnectNode connect, string url, Func<ImageSource, CancellationToken, Task<IRawDisk>> open, ConvertFile convert) : IFileTransfer
{
    readonly NodeClient asked = connect(url);
    readonly RequestIds ids = new(0, Guid.NewGuid());

    /// <summary>The transfer of a failed attempt whose cancellation may have been lost. It would block the next attempt.</summary>
    string? unended;

    /// <summary>Creates the file of an export.</summary>
    public Func<string, Stream> CreateFile { get; init; } = path => new FileStream(path, FileMode.CreateNew);

    /// <summary>Creates memory that a node on this machine can map; it returns null if that is not possible.</summary>
    public Func<ISharedMemory?> CreateMemory { get; init; } = () => null;

    public async Task<VolumeReply> ImportAsync(CreateVolumeRequest request, ImageSource file, IProgress<double> progress, CancellationToken stop)
    {
        await using var disk = await open(file, stop);
        var runs = await disk.RunsAsync(stop);
        var upload = new UploadRequest(file.VirtualSizeBytes, request);
        return await UploadAsync(upload, DiskPiece.DataBytes(runs), progress, stop, async sender =>
        {
            await sender.SendMissingAsync(runs, disk.ReadAsync);
            await sender.CompleteAsync();
            await file.RequireIntactAsync();
        });
    }

    /// <param name="whole">The same image, once it is complete and has passed every check. If that fails, the upload is cancelled.</param>
    public Task<VolumeReply> ImportAsync(
        CreateVolumeRequest request, ArrivingImage image, Task<ImageSource> whole, IProgress<double> progress, CancellationToken stop) =>
        UploadAsync(new UploadRequest(image.VirtualSizeBytes, request), dataBytes: null, progress, stop, async sender =>
        {
            await SendArrivingAsync(sender, image, whole);
            var file = await whole;
            if (file.VirtualSizeBytes != image.VirtualSizeBytes)
            {
                throw Refusal.Damaged($"{file.Name} has {file.VirtualSizeBytes} bytes, but states {image.VirtualSizeBytes}. Get it again.");
            }
            // Only QEMU decodes compressed clusters.
            await using var disk = sender.HasSentAll ? null : await open(file, stop);
            if (disk is not null)
            {
                await sender.SendMissingAsync(await disk.RunsAsync(stop), disk.ReadAsync);
            }
            await sender.CompleteAsync();
        });

    public async Task ExportAsync(string reference, string path, DiskFormat format, IProgress<double> progress, CancellationToken stop)
    {
        var raw = format is DiskFormat.Raw or DiskFormat.Qcow2 ? path : path + ".raw";
        try
        {
            await new FailoverWait([asked], progress, stop)
                .RunAsync(() => DownloadAsync(reference, null, raw, format == DiskFormat.Qcow2, progress, stop));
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

    public Task ExportSinceAsync(string reference, string since, string path, IProgress<double> progress, CancellationToken stop) =>
        DownloadAsync(reference, since, path, asQcow2: true, progress, stop);

    /// <summary>Joins a download from this domain to an upload into another one.</summary>
    public Task<VolumeReply> CopyAsync(
        CreateVolumeRequest request, RemoteTransfer target, IProgress<double> progress, CancellationToken stop) =>
        new FailoverWait([asked, target.asked], progress, stop).RunAsync(
            request.Request ?? ids.Next(), id => CopyOnceAsync(request with { Request = id }, target, progress, stop));

    async Task<VolumeReply> CopyOnceAsync(
        CreateVolumeRequest request, RemoteTransfer target, IProgress<double> progress, CancellationToken stop)
    {
        await using var here = await LeaderAsync();
        await using var there = await target.LeaderAsync();
        var download = await here.BeginDownloadAsync(request.Source!, ids.Next());
        using var memory = CreateMemory();
        await using var source = new TransferChannel(asked, here, download);
        return await CancelOnErrorAsync(here, download.Transfer, stop, async () =>
        {
            var upload = await there.BeginUploadAsync(new UploadRequest(download.SizeBytes, request with { Source = null }));
            await using var channel = new TransferChannel(target.asked, there, upload);
            return await target.CancelOnErrorAsync(there, upload.Transfer, stop, async () =>
            {
                // R24: a repeated request finds its upload complete.
                var extents = upload.State == "done" ? [] : await here.ExtentsAsync(download.Transfer);
                if (extents.Count > 0 && await source.TryOpenAsync(memory) && !await channel.TryOpenAsync(memory))
                {
                    // The memory is used for both transfers or for neither.
                    await source.DisposeAsync();
                }
                await using var sender = new UploadSender(channel, download.SizeBytes, progress, stop);
                await sender.SendMissingAsync(
                    extents.Select(extent => new DiskRun(extent.Start, extent.Length, extent.Zero)), source.GetAsync);
                await sender.CompleteAsync();
                await here.FinishTransferAsync(download.Transfer);
                return await there.FinishTransferAsync(upload.Transfer);
            });
        });
    }

    public ValueTask DisposeAsync() => asked.DisposeAsync();

    async Task<VolumeReply> DownloadAsync(
        string reference, string? since, string path, bool asQcow2, IProgress<double> progress, CancellationToken stop)
    {
        await using var spm = await LeaderAsync();
        var transfer = await spm.BeginDownloadAsync(reference, ids.Next(), since);
        using var memory = CreateMemory();
        await using var channel = new TransferChannel(asked, spm, transfer);
        return await CancelOnErrorAsync(spm, transfer.Transfer, stop, async () =>
        {
            await using var file = CreateFile(path);
            try
            {
                var runs = (await spm.ExtentsAsync(transfer.Transfer))
                    .Select(extent => new DiskRun(extent.Start, extent.Length, extent.Zero, extent.Same ?? false)).ToList();
                await channel.TryOpenAsync(memory, DiskPiece.DataBytes(runs));
                var source = new DiskReader(transfer.SizeBytes, runs, channel.GetAsync, channel.Buffers);
                await (asQcow2
                    ? DiskCopy.ToQcow2FileAsync(source, file, isIncrement: since is not null, progress, stop)
                    : DiskCopy.ToRawFileAsync(source, file, progress, stop));
                return await spm.FinishTransferAsync(transfer.Transfer);
            }
            catch (Refusal)
            {
                // Discard the partial file, because the disk may change before the next attempt.
                File.Delete(path);
                throw;
            }
        });
    }

    /// <param name="dataBytes">See <see cref="TransferChannel.TryOpenAsync"/>.</param>
    /// <param name="send">Sends the data and returns when the SPM has acknowledged all of it. It is called again after a failover.</param>
    Task<VolumeReply> UploadAsync(
        UploadRequest request, long? dataBytes, IProgress<double> progress, CancellationToken stop, Func<UploadSender, Task> send) =>
        new FailoverWait([asked], progress, stop).RunAsync(request.Volume.Request ?? ids.Next(), async id =>
        {
            await using var spm = await LeaderAsync();
            var transfer = await spm.BeginUploadAsync(request with { Volume = request.Volume with { Request = id } });
            using var memory = CreateMemory();
            await using var channel = new TransferChannel(asked, spm, transfer);
            return await CancelOnErrorAsync(spm, transfer.Transfer, stop, async () =>
            {
                // R24: a repeated request finds its upload complete.
                if (transfer.State != "done")
                {
                    await channel.TryOpenAsync(memory, dataBytes);
                    await using var sender = new UploadSender(channel, request.SizeBytes, progress, stop);
                    await send(sender);
                }
                return await spm.FinishTransferAsync(transfer.Transfer);
            });
        });

    static async Task SendArrivingAsync(UploadSender sender, ArrivingImage image, Task whole)
    {
        try
        {
            await foreach (var extent in image.Extents.TakeWhile(_ => !whole.IsFaulted).Where(extent => extent.Kind != MapKind.Compressed))
            {
                var run = new DiskRun(extent.Start, extent.Length, Zero: extent.Kind != MapKind.Data);
                await sender.SendAsync([run], piece => piece.ForDataAsync(async (at, into) =>
                {
                    // Stop sending as soon as the image has been rejected.
                    await (whole.IsFaulted ? whole : Task.CompletedTask);
                    await image.File.ReadAsync(extent.Offset!.Value + at - extent.Start, into);
                }));
            }
        }
        catch (Qcow2Refused)
        {
            // The validation of the complete image reports this error.
        }
    }

    /// <summary>Runs a transfer and cancels its task on any failure, so that the SPM does not keep waiting for this client.</summary>
    async Task<T> CancelOnErrorAsync<T>(NodeClient spm, string transfer, CancellationToken stop, Func<Task<T>> act)
    {
        unended = null;
        try
        {
            return await act();
        }
        catch
        {
            // Ctrl-C also kills the tools that read the file, and 'spm task cancel' removes the transfer. Report the cancellation, not the
            // resulting error.
            var cancelled = stop.IsCancellationRequested || await FindAsync(spm, transfer) is { State: "cancelling" or "cancelled" };
            await spm.EndTaskAsync(transfer);
            var ended = await FindAsync(spm, transfer);
            unended = ended is null ? transfer : null;
            if (cancelled && ended?.State == "cancelled")
            {
                throw new WorkCancelledException("the transfer was cancelled and rolled back.");
            }
            if (ended is { Code: nameof(RefusalCode.NoSpace), Error: { } cause })
            {
                // The SPM has stopped the upload at the reserve, and this client has only found it closed.
                throw Refusal.NoSpace(cause);
            }
            throw;
        }
    }

    /// <returns>Null if the query fails.</returns>
    static Task<TaskReply?> FindAsync(NodeClient spm, string transfer) => Refusal.OrNullAsync(() => spm.TaskAsync(transfer));

    async Task<NodeClient> LeaderAsync()
    {
        var spm = await ConnectToLeaderAsync();
        if (unended is { } transfer)
        {
            await spm.EndTaskAsync(transfer);
            unended = await FindAsync(spm, transfer) is null ? transfer : null;
        }
        return spm;
    }

    /// <summary>
    /// Avoids redirects, which would send all data twice. If the original node is the SPM or forwards to it, its address is kept, because
    /// this user may have access through no other.
    /// </summary>
    async Task<NodeClient> ConnectToLeaderAsync() => await asked.StatusAsync() is { LeaderUrl: { Length: > 0 } leader } status
        ? connect(asked.Relays(status) ? asked.Address : leader, spm: SpmSilence.Of(status, leader) with { Silent = null })
        : throw Refusal.Unavailable("there is currently no SPM, or its address is unknown. Try again in a few seconds.")
            .Because(FailoverReasons.NoSpm);
}

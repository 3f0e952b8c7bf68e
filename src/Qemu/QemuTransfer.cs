using OvirtSpm.Formats.Foreign;
using OvirtSpm.Linux;
using OvirtSpm.VolumeOps.Copies;

namespace OvirtSpm.Qemu;

/// <summary>Copies between files and volumes. QEMU takes part only for images that we cannot read or write ourselves.</summary>
/// <remarks>Its tools access everything through our NBD sockets, except for a file that they create.</remarks>
sealed class QemuTransfer(IExtentSpace space, IVolumeServer server, string scratch, TimeProvider clock) : IImageTransfer
{
    public Task<long> MeasureAsync(ImageSource source, VolumeFormat target, CancellationToken stop) => MeasureAsync(server, scratch, source, target, stop);

    /// <summary>Measures the space that an import of the file needs. No pool is required.</summary>
    public static async Task<long> MeasureAsync(IVolumeServer server, string scratch, ImageSource source, VolumeFormat target, CancellationToken stop)
    {
        await using var served = ServedFile.Serve(server, scratch, source);
        await CheckSizeAsync(served, source, stop);
        var measured = await QemuCommand.RunAsync(
            $"measuring {source.Name}", served.Directory, ["measure", "--output=json", "-O", QemuImageTool.Name(target), served.Address], null, stop);
        return QemuImageTool.Read(measured, "required", source.Name);
    }

    public async Task ImportAsync(
        ImageSource source, ImageLayer target, GrowLayer? grow, Func<bool> mayWrite, IProgress<double> progress, CancellationToken stop)
    {
        await using var disk = await OpenAsync(server, scratch, source, clock, stop);
        await FillAsync(disk, target, grow, mayWrite, progress, stop);
        await source.RequireIntactAsync();
    }

    /// <summary>Writes a disk's contents as the image of a new volume.</summary>
    public async Task FillAsync(
        IRawDisk source, ImageLayer target, GrowLayer? grow, Func<bool> mayWrite, IProgress<double> progress, CancellationToken stop)
    {
        await using var disk = await OpenAsync(target, grow, mayWrite, stop);
        using var buffers = AlignedBufferPool.Shared.RentAligned(CopyPipeline.BufferBytes);
        await DiskCopy.ToVolumeAsync(source, disk, buffers.Memory, progress, stop);
    }

    public async Task ExportAsync(
        IReadOnlyList<ImageLayer> chain, string path, DiskFormat format, IProgress<double> progress, CancellationToken stop)
    {
        if (format is not (DiskFormat.Raw or DiskFormat.Qcow2))
        {
            await ExportForeignAsync(chain, path, format, progress, stop);
            return;
        }
        await using var disk = await OpenAsync(chain, stop);
        using var buffers = AlignedBufferPool.Shared.RentAligned(CopyPipeline.BufferBytes);
        var source = new DiskReader(disk.SizeBytes, await disk.RunsAsync(stop), disk.ReadAsync, buffers.Memory);
        await using var file = new BulkFile(path);
        await (format == DiskFormat.Raw
            ? DiskCopy.ToRawFileAsync(source, file, progress, stop)
            : DiskCopy.ToQcow2FileAsync(source, file, isIncrement: false, progress, stop));
    }

    async Task ExportForeignAsync(
        IReadOnlyList<ImageLayer> chain, string path, DiskFormat format, IProgress<double> progress, CancellationToken stop)
    {
        await using var served = await ServedLayers.ServeAsync(space, server, scratch, clock, chain, null, _ => false);
        await using var daemon = await StorageDaemon.OpenAsync(served, chain, _ => false, clock, stop);
        var address = await daemon.ExportAsync(stop);
        await QemuCommand.RunAsync(
            $"exporting volume {chain[0].Volume}", served.Directory, ["convert", "-p", "-f", "raw", "-O", QemuImageTool.Name(format), .. Options(format), address, path], progress, stop,
            createsFiles: true);
    }

    public Task<IRawDisk> OpenAsync(ImageLayer target, GrowLayer? grow, Func<bool> mayWrite, CancellationToken stop)
    {
        var volume = new VolumeWriter(space, target, grow, mayWrite);
        return Task.FromResult<IRawDisk>(target.Format == VolumeFormat.Cow
            ? new NewQcow2Disk(volume, target.CapacityBytes)
            : new NewRawDisk(volume, Math.Min(target.SizeBytes, volume.AllocatedBytes), target.IsBlank));
    }

    public async Task<IRawDisk> OpenAsync(IReadOnlyList<ImageLayer> chain, CancellationToken stop)
    {
        if (await StoredChain.TryOpenAsync(space, chain) is { } direct)
        {
            return direct;
        }
        var served = await ServedLayers.ServeAsync(space, server, scratch, clock, chain, null, _ => false);
        return await QemuRawDisk.OpenAsync(
            served, () => StorageDaemon.OpenAsync(served, chain, _ => false, clock, stop), $"volume {chain[0].Volume}",
            "See the node's log", stop);
    }

    /// <summary>Opens the guest-visible contents of an image file. No pool is required.</summary>
    public static async Task<IRawDisk> OpenAsync(IVolumeServer server, string scratch, ImageSource source, TimeProvider clock, CancellationToken stop)
    {
        if (await RawFileDisk.TryOpenAsync(source) is { } direct)
        {
            return direct;
        }
        var served = ServedFile.Serve(server, scratch, source);
        return await QemuRawDisk.OpenAsync(served, async () =>
        {
            await CheckSizeAsync(served, source, stop);
            return await StorageDaemon.OpenAsync(served, source.Name, clock, stop);
        }, source.Name, "Part of it is damaged: copy or download it again", stop);
    }

    /// <summary>Converts a raw image to a new file in another format. No pool is required.</summary>
    public static async Task ConvertAsync(
        IVolumeServer server, string scratch, ImageSource source, string path, DiskFormat format, IProgress<double> progress, CancellationToken stop)
    {
        if (source.Format != DiskFormat.Raw)
        {
            throw new InvalidOperationException("image headers are never parsed with the privileges to create files");
        }
        await using var served = ServedFile.Serve(server, scratch, source);
        await QemuCommand.RunAsync(
            $"converting {source.Name}", served.Directory, ["convert", "-p", "-O", QemuImageTool.Name(format), .. Options(format),
                served.Address, path], progress, stop, createsFiles: true);
    }

    /// <summary>Without force_size, QEMU rounds a VHD's size up to a CHS geometry.</summary>
    static string[] Options(DiskFormat format) => format == DiskFormat.Vpc ? ["-o", "force_size=on"] : [];

    /// <summary>
    /// Verifies that QEMU reads the same virtual size from the header as we do; otherwise the disk would be truncated or padded.
    /// </summary>
    static async Task CheckSizeAsync(ServedFile served, ImageSource source, CancellationToken stop)
    {
        var info = await QemuCommand.RunAsync($"reading {source.Name}", served.Directory, ["info", "--output=json", served.Address], null, stop);
        var size = QemuImageTool.Read(info, "virtual-size", source.Name);
        if (size - source.VirtualSizeBytes is < 0 or >= 512)
        {
            throw Refusal.Conflict($"{source.Name} was not imported: its header specifies {source.VirtualSizeBytes} bytes, "
                + $"but QEMU reads {size}. Convert it to qcow2 with the program that created it; nothing was written.");
        }
    }
}

using OvirtSpm.Formats.Foreign;

namespace OvirtSpm.Qemu;

/// <summary>
/// Copies between files and volumes with qemu-img, which accesses everything through our NBD sockets except for a file that it creates.
/// </summary>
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

    public async Task ImportAsync(ImageSource source, ImageLayer target, GrowLayer? grow, Func<bool> mayWrite, IProgress<double> progress, CancellationToken stop)
    {
        await using var served = await ServedLayers.ServeAsync(space, server, scratch, clock, [target], mayWrite, _ => true, grow);
        // One qemu-img process uses both sockets, so both must be in its working directory.
        await using var file = ServedFile.ServeBeside(server, served.Directory, source);
        await CheckSizeAsync(file, source, stop);
        string[] zero = target.IsBlank ? ["--target-is-zero"] : [];
        await QemuCommand.RunAsync(
            $"importing {source.Name}", served.Directory, ["convert", "-p", "-n", .. zero, "-O", QemuImageTool.Name(target.Format), file.Address, served.UriOf(target)], progress, stop);
        await served.FlushAsync();
        await source.RequireIntactAsync();
    }

    public async Task ExportAsync(IReadOnlyList<ImageLayer> chain, string path, DiskFormat format, IProgress<double> progress, CancellationToken stop)
    {
        await using var served = await ServedLayers.ServeAsync(space, server, scratch, clock, chain, null, _ => false);
        await using var daemon = await StorageDaemon.OpenAsync(served, chain, _ => false, clock, stop);
        var address = await daemon.ExportAsync(stop);
        await QemuCommand.RunAsync(
            $"exporting volume {chain[0].Volume}", served.Directory, ["convert", "-p", "-f", "raw", "-O", QemuImageTool.Name(format), .. Options(format), address, path], progress, stop,
            createsFiles: true);
    }

    public async Task<IRawDisk> OpenAsync(ImageLayer target, GrowLayer? grow, Func<bool> mayWrite, CancellationToken stop)
    {
        var served = await ServedLayers.ServeAsync(space, server, scratch, clock, [target], mayWrite, _ => true, grow);
        return await QemuRawDisk.OpenAsync(
            served, () => StorageDaemon.OpenAsync(served, [target], _ => true, clock, stop), writable: true,
            $"volume {target.Volume}", stop, isBlank: target.IsBlank);
    }

    public async Task<IRawDisk> OpenAsync(IReadOnlyList<ImageLayer> chain, CancellationToken stop)
    {
        var served = await ServedLayers.ServeAsync(space, server, scratch, clock, chain, null, _ => false);
        return await QemuRawDisk.OpenAsync(
            served, () => StorageDaemon.OpenAsync(served, chain, _ => false, clock, stop), writable: false, $"volume {chain[0].Volume}", stop);
    }

    /// <summary>Opens the guest-visible contents of an image file. No pool is required.</summary>
    public static async Task<IRawDisk> OpenAsync(IVolumeServer server, string scratch, ImageSource source, TimeProvider clock, CancellationToken stop)
    {
        var served = ServedFile.Serve(server, scratch, source);
        return await QemuRawDisk.OpenAsync(served, async () =>
        {
            await CheckSizeAsync(served, source, stop);
            return await StorageDaemon.OpenAsync(served, source.Name, clock, stop);
        }, writable: false, source.Name, stop, "Part of it is damaged: copy or download it again");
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

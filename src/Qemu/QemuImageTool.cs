using System.Text.Json;
using OvirtSpm.DataPath.Nbd.Client;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.Formats.Qcow2;
using OvirtSpm.VolumeOps.Copies;

namespace OvirtSpm.Qemu;

/// <summary>Operates on image contents with QEMU's tools, which can access the extents only through our NBD sockets.</summary>
/// <param name="scratch">The parent directory for sockets; each operation gets its own subdirectory.</param>
sealed class QemuImageTool(IExtentSpace space, IVolumeServer server, string scratch, TimeProvider clock) : IImageTool
{
    /// <summary>
    /// The exit code of qemu-img check for leaked clusters, which a killed QEMU leaves behind. They can only increase the end offset.
    /// </summary>
    const int LeaksOnly = 3;

    /// <summary>The exit code of qemu-img check for wrong tables, and for lazy refcounts that were not written.</summary>
    const int Inconsistent = 2;

    readonly QemuTransfer transfer = new(space, server, scratch, clock);

    public async Task CheckAsync(IReadOnlyList<ImageLayer> layers)
    {
        foreach (var layer in layers)
        {
            using var open = space.Open(layer.Volume);
            await StoredChain.CheckAsync(layer, SegmentTable.Of(space, layer.Volume, layer.Segments));
        }
    }

    public async Task AcceptAsync(ImageLayer image, VolumeInfo? parent, Func<bool> mayWrite, CancellationToken stop)
    {
        await CheckAsync([image]);
        if (image is not { Format: VolumeFormat.Cow, HasParent: true })
        {
            return;
        }
        var format = parent?.Slot?.Format ?? throw Refusal.Conflict($"volume {image.Volume} was not moved: its parent has not arrived.");
        using var open = space.Open(image.Volume);
        var header = (await Qcow2Image.OpenAsync(new VolumeImage(SegmentTable.Of(space, image.Volume, image.Segments)))).Extensions;
        if (BackingRecord.Fault(header, parent.Uuid, format) is { } fault)
        {
            throw Refusal.Conflict($"volume {image.Volume} was not moved: {fault}. {BackingRecord.Advice(Guid.Parse(image.Volume))}.");
        }
        // libvirt guesses the format of a parent that is described by a protocol's name.
        if (!BackingName.IsRelative(header.BackingFile ?? "") || format == VolumeFormat.Raw && header.BackingFormat != "raw")
        {
            await SetBackingAsync(image, image with { Volume = parent.Name, Format = format }, mayWrite, stop);
        }
    }

    public async Task<long> MeasureAsync(IReadOnlyList<ImageLayer> chain, VolumeFormat target, CancellationToken stop)
    {
        await using var source = await transfer.OpenAsync(chain, stop);
        return target == VolumeFormat.Raw ? source.SizeBytes : await DiskCopy.MeasureAsync(source, stop);
    }

    public async Task<long> EndOffsetAsync(ImageLayer image, CancellationToken stop)
    {
        await using var served = await ServeAsync([image], null, _ => false);
        var report = await QemuCommand.RunAsync($"checking volume {image.Volume}", served.Directory,
            ["check", "--output=json", WithoutBacking(served, image)], null, stop, [LeaksOnly, Inconsistent]);
        // qemu-img omits this field if it is zero.
        if (report.Contains("\"corruptions\"", StringComparison.Ordinal))
        {
            throw Refusal.Unavailable($"the used size of volume {image.Volume} is unknown, because its qcow2 tables are damaged or its "
                + "lazy refcounts were not written. Make a copy with new tables: "
                + $"'spm volume create NAME --from {Shell.Word(image.Volume)}'.");
        }
        return Read(report, "image-end-offset", $"volume {image.Volume}");
    }

    public Task<long> UnionEndAsync(ImageLayer upper, ImageLayer lower, long capacityBytes, CancellationToken stop) =>
        MeasureMergeAsync(upper, lower, async () => await Qcow2Union.EndAsync(Image(upper), Image(lower), capacityBytes));

    public Task<long> RawGrowthAsync(ImageLayer upper, ImageLayer raw, long allocatedBytes, CancellationToken stop) =>
        MeasureMergeAsync(upper, raw, async () => await RawGrowth.MeasureAsync(
            Image(upper), Image(raw), await space.RunsAsync(raw.Volume, raw.SizeBytes) ?? [], allocatedBytes, raw.PunchesHoles, stop));

    async Task<long> MeasureMergeAsync(ImageLayer upper, ImageLayer lower, Func<Task<long>> measure)
    {
        using var first = space.Open(upper.Volume);
        using var second = space.Open(lower.Volume);
        try
        {
            return await measure();
        }
        catch (Qcow2Refused refused)
        {
            throw Refusal.Damaged($"cannot determine how much space volume {lower.Volume} needs to merge {upper.Volume}, "
                + $"because one of the images is damaged: {refused.Message}. Nothing was written.");
        }
    }

    public async Task<long> DataBytesAsync(ImageLayer image)
    {
        using var open = space.Open(image.Volume);
        try
        {
            return await Qcow2Union.DataBytesAsync(Image(image));
        }
        catch (Qcow2Refused refused)
        {
            throw Refusal.Damaged($"the image of volume {image.Volume} is damaged: {refused.Message}. Nothing was written.");
        }
    }

    /// <summary>Reads the image directly from its extents, which are current because no QEMU has it open.</summary>
    VolumeImage Image(ImageLayer layer) => new(SegmentTable.Of(space, layer.Volume, layer.Segments));

    public async Task CommitAsync(IReadOnlyList<ImageLayer> chain, Func<bool> mayWrite, IProgress<double> progress, CancellationToken stop)
    {
        // QEMU opens both layers read-write, although the job does not modify the upper one.
        bool Writable(ImageLayer layer) => layer == chain[0] || layer == chain[1];
        await using var served = await ServeAsync(chain, mayWrite, Writable);
        await using (var daemon = await StorageDaemon.OpenAsync(served, chain, Writable, clock, stop))
        {
            await daemon.CommitAsync(progress, stop);
        }
        if (chain[1].Format == VolumeFormat.Cow)
        {
            await ImageBitmaps.CarryAsync(served.Directory, WithoutBacking(served, chain[0]), WithoutBacking(served, chain[1]), stop);
        }
        await served.FlushAsync();
    }

    public async Task PullAsync(IReadOnlyList<ImageLayer> chain, GrowLayer grow, Func<bool> mayWrite, IProgress<double> progress)
    {
        await using var served = await ServedLayers.ServeAsync(space, server, scratch, clock, chain, mayWrite, chain[0].Equals, grow);
        var pull = await LayerPull.PlanAsync(served, chain);
        if (pull.Needed.Count > 0 && await EmptyOverlay.TryOpenAsync(space, chain[0], grow, mayWrite) is { } overlay)
        {
            await using var source = await StoredChain.TryOpenAsync(space, chain);
            if (source is not null)
            {
                await overlay.FillAsync(source, pull.Needed, progress);
                return;
            }
        }
        await using (var daemon = await StorageDaemon.OpenAsync(served, chain, chain[0].Equals, clock, CancellationToken.None))
        {
            await daemon.ExportAsync(CancellationToken.None, writable: true);
            await using var client = await NbdClient.ConnectAsync(daemon.Socket, StorageDaemon.ExportName, CancellationToken.None);
            await pull.CopyAsync(client, progress);
            // The copy leaves tables in QEMU's cache, and 'quit' would not report a failure to write them.
            if (await client.FlushAsync(CancellationToken.None) is not 0 and var error)
            {
                throw Refusal.Unavailable($"volume {chain[0].Volume} could not be flushed (error {error}). Its content is unchanged.");
            }
        }
        await served.FlushAsync();
        await pull.VerifyAsync();
    }

    public async Task CopyAsync(IReadOnlyList<ImageLayer> chain, ImageLayer target, GrowLayer? grow, Func<bool> mayWrite, IProgress<double> progress, CancellationToken stop)
    {
        await using var source = await transfer.OpenAsync(chain, stop);
        await transfer.FillAsync(source, target, grow, mayWrite, progress, stop);
    }

    public async Task<long> ResizeAsync(ImageLayer image, long capacityBytes, Func<bool> mayWrite, CancellationToken stop)
    {
        await using var served = await ServeAsync([image], mayWrite, _ => true);
        using var info = JsonDocument.Parse(await QemuCommand.RunAsync(
            $"reading volume {image.Volume}", served.Directory, ["info", "--output=json", WithoutBacking(served, image)], null, stop));
        if (info.RootElement.GetProperty("virtual-size").GetInt64() is var has && has >= capacityBytes)
        {
            return has; // an earlier attempt has already resized it
        }
        if (info.RootElement.TryGetProperty("snapshots", out _)
            && info.RootElement.GetProperty("format-specific").GetProperty("data").GetProperty("compat").ValueEquals("0.10"))
        {
            throw Refusal.Unavailable($"volume {image.Volume} cannot grow, because it is a qcow2 image of version 2 with internal "
                + "snapshots. A copy of its disk can: 'spm volume create NAME --from DISK'.");
        }
        foreach (var (bitmap, _, _, _) in ImageBitmaps.Of(info.RootElement).Where(bitmap => bitmap.IsInUse))
        {
            // The bitmap was in use when its host crashed. QEMU can no longer use it, but refuses to resize an image that has one
            // ("Operation not supported").
            await QemuCommand.RunAsync(
                $"removing the bitmap '{bitmap}', which backups can no longer use, from volume {image.Volume}",
                served.Directory, ["bitmap", "--remove", WithoutBacking(served, image), bitmap], null, stop);
        }
        await QemuCommand.RunAsync($"resizing volume {image.Volume}", served.Directory,
            ["resize", "-q", WithoutBacking(served, image), $"{capacityBytes}"], null, stop);
        await served.FlushAsync();
        return capacityBytes;
    }

    public async Task SetBackingAsync(ImageLayer image, ImageLayer? parent, Func<bool> mayWrite, CancellationToken stop)
    {
        await using var served = await ServeAsync([image], mayWrite, _ => true);
        string[] named = parent is null ? ["-b", ""] : ["-b", parent.Volume, "-F", Name(parent.Format)];
        // -u (unsafe) skips comparing the contents, which are known to be identical.
        await QemuCommand.RunAsync($"setting the parent of volume {image.Volume}",
            served.Directory, ["rebase", "-q", "-u", "-f", "qcow2", .. named, served.UriOf(image)], null, stop);
        await served.FlushAsync();
    }

    Task<ServedLayers> ServeAsync(IReadOnlyList<ImageLayer> layers, Func<bool>? mayWrite, Func<ImageLayer, bool> writable) =>
        ServedLayers.ServeAsync(space, server, scratch, clock, layers, mayWrite, writable);

    /// <summary>Returns the QEMU file name that opens a qcow2 image without its backing chain.</summary>
    static string WithoutBacking(ServedLayers served, ImageLayer image) =>
        "json:" + ServedImageNode.Of("qcow2", served.SocketOf(image), image.Volume, hasBacking: true).ToJsonString();

    public static string Name(VolumeFormat format) => format == VolumeFormat.Cow ? "qcow2" : "raw";

    public static string Name(DiskFormat format) => format switch
    {
        DiskFormat.Raw => "raw",
        DiskFormat.Qcow2 => "qcow2",
        DiskFormat.Vpc => "vpc",
        DiskFormat.Vmdk => "vmdk",
        _ => throw new InvalidOperationException("a closed set of formats"),
    };

    /// <param name="image">The image's name, for error messages.</param>
    public static long Read(string report, string key, string image)
    {
        try
        {
            using var json = JsonDocument.Parse(report);
            return json.RootElement.GetProperty(key).GetInt64();
        }
        catch (Exception failed) when (failed is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            throw Refusal.Unavailable($"qemu-img did not report '{key}' for {image}: {failed.Message}");
        }
    }
}

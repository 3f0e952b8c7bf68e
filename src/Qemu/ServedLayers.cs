using OvirtSpm.DataPath.Nbd;
using OvirtSpm.VolumeOps.Copies;

namespace OvirtSpm.Qemu;

/// <summary>Serves volumes to QEMU's tools, each on its own NBD socket, for the duration of one operation.</summary>
sealed class ServedLayers : IAsyncDisposable
{
    /// <summary>How long a write waits for an extend. A commit takes milliseconds, or seconds if it is queued behind many others.</summary>
    static readonly TimeSpan GrowLimit = TimeSpan.FromSeconds(30);

    readonly List<(VolumeExport Export, IServedVolume Served)> open = [];

    readonly List<IDisposable?> kept = [];

    readonly List<IReadOnlyList<DiskRun>?> maps = [];
    readonly List<ImageLayer> layers;

    readonly ScratchDirectory directory;

    ServedLayers(ScratchDirectory directory, IEnumerable<ImageLayer> layers) => (this.directory, this.layers) = (directory, [.. layers]);

    /// <summary>This operation's private socket directory.</summary>
    public string Directory => directory.Path;

    /// <param name="mayWrite">R13: checked before every write. If null, all layers are read-only.</param>
    /// <param name="writable">Which of the layers may be written.</param>
    /// <param name="isNew">The extents contain no image yet, so their old contents are not validated.</param>
    public static async Task<ServedLayers> ServeAsync(
        IExtentSpace space, IVolumeServer server, string scratch, TimeProvider clock,
        IReadOnlyList<ImageLayer> layers, Func<bool>? mayWrite, Func<ImageLayer, bool> writable, GrowLayer? grow = null, bool isNew = false)
    {
        var all = new ServedLayers(ScratchDirectory.Create(scratch, QemuImager.SocketPrefix), layers);
        try
        {
            ToolUser.AdmitTo(all.Directory);
            foreach (var layer in layers)
            {
                all.kept.Add(space.Open(layer.Volume));
                var table = SegmentTable.Of(space, layer.Volume, layer.Segments);
                if (!isNew)
                {
                    await StoredChain.CheckAsync(layer, table);
                }
                var grows = grow is not null && writable(layer);
                var options = new VolumeExportOptions(layer.Volume, grows ? layer.SizeBytes : Math.Min(layer.SizeBytes, table.AllocatedBytes))
                {
                    HoldLimit = grows ? GrowLimit : TimeSpan.Zero,
                    ReadOnly = mayWrite is null || !writable(layer),
                };
                VolumeExport? export = null;
                export = new VolumeExport(options, table, space.SectorSize, new GrowthCallback(
                    (bytes, _) => grows ? GrowAsync(export!, grow!, bytes, segment => space.Segment(layer.Volume, segment)) : Task.FromResult(GrowthAnswer.PoolFull)), clock);
                all.maps.Add(options.ReadOnly && layer.Format == VolumeFormat.Raw
                    ? layer.Runs ?? await space.RunsAsync(layer.Volume, export.SizeBytes) : null);
                INbdExport offered = !options.ReadOnly ? new GuardedExport(export, mayWrite!)
                    : all.maps[^1] is { } runs ? new KnownExport(export, runs) : export;
                all.open.Add((export, server.Serve(all.directory.At(all.SocketOf(layer)), offered)));
                ToolUser.AdmitToSocket(all.directory.At(all.SocketOf(layer)));
            }
            return all;
        }
        catch
        {
            await all.DisposeAsync();
            throw;
        }
    }

    static async Task<GrowthAnswer> GrowAsync(VolumeExport export, GrowLayer grow, long bytes, Func<SegmentReply, VolumeSegment> locate)
    {
        try
        {
            // R12: the export accepts a new table only if it extends the current one.
            return export.Grow(new SegmentTable((await grow(bytes)).Select(locate), 0, 0)) is GrowOutcome.Grown ? GrowthAnswer.Granted : GrowthAnswer.PoolFull;
        }
        catch (Refusal)
        {
            // The write fails with ENOSPC, and the client can retry it once there is space.
            return GrowthAnswer.PoolFull;
        }
    }

    /// <summary>The socket's name, relative to the tools' working directory, <see cref="Directory"/>.</summary>
    public string SocketOf(ImageLayer layer) => $"{layers.IndexOf(layer)}";

    /// <summary>The layer's stored bytes, including the extents by which it has grown.</summary>
    public VolumeImage ImageOf(ImageLayer layer) => new(open[layers.IndexOf(layer)].Export.Table);

    /// <inheritdoc cref="ImageLayer.Runs"/>
    public IReadOnlyList<DiskRun>? RunsOf(ImageLayer layer) => maps[layers.IndexOf(layer)];

    public string UriOf(ImageLayer layer) => $"nbd+unix:///{layer.Volume}?socket={SocketOf(layer)}";

    /// <summary>
    /// Flushes the writable layers. qemu-img does not report a failure of its final flush, and the following commit may use FUA instead of
    /// a flush (R2).
    /// </summary>
    public async Task FlushAsync()
    {
        foreach (var (export, _) in open.Where(layer => !layer.Export.ReadOnly))
        {
            if (await export.FlushAsync(CancellationToken.None) != NbdError.None)
            {
                throw new IOException(
                    $"writes to volume {export.Name} could not be flushed. Check the paths to the storage and the kernel log.");
            }
        }
    }

    /// <summary>
    /// R8, R13: waits for writes that are still in flight, however the tool exited. The extents must stay reserved until they complete.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        foreach (var (_, served) in open)
        {
            await served.DisposeAsync();
        }
        foreach (var (export, _) in open)
        {
            await export.DeactivateAsync(Timeout.InfiniteTimeSpan);
        }
        kept.ForEach(one => one?.Dispose());
        directory.Dispose();
    }
}

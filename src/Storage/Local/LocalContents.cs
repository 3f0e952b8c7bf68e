using OvirtSpm.Coordination;
using OvirtSpm.Formats.Domain;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.Formats.Qcow2;
using OvirtSpm.Formats.Volume;

namespace OvirtSpm.Storage.Local;

/// <summary>Imports and exports the contents of a store's disks.</summary>
/// <remarks>An export reads a private snapshot, so the guest can keep writing, and the copy is crash-consistent.</remarks>
sealed class LocalContents(ILocalStore store, LocalPorts ports)
{
    readonly DiskSpace disks = new(ports.Files);

    IVolumeImager Imager => field ??= ports.Imager(disks);

    public async Task FillAsync(IVolumeDraft draft, VolumeNotes notes, ImageOrigin from, IProgress<double> progress, CancellationToken stop)
    {
        using var open = disks.Open(notes.Name, draft.Path, readOnly: false, notes.SizeBytes);
        var target = open.Layer with { IsBlank = await draft.StartsBlankAsync() };
        switch (from)
        {
            case ImageOrigin.FileOf { Source: var file }:
                await Imager.Transfer.ImportAsync(file, target, null, () => true, progress, stop);
                break;
            case ImageOrigin.Sent { Upload: var upload }:
                await using (var disk = await Imager.Transfer.OpenAsync(target, null, () => true, stop))
                {
                    await upload.RunAsync(disk, () => true, progress, stop);
                }
                break;
            default:
                throw new InvalidOperationException("unknown kind of external source");
        }
        await open.FlushAsync();
    }

    public Task ExportAsync(StoredVolume volume, string path, DiskFormat format, IProgress<double> progress, CancellationToken stop) => ReadAsync(volume, null, async (layer, _) =>
    {
        await Imager.Transfer.ExportAsync([layer], path, format, progress, stop);
        return true;
    });

    /// <param name="since">An earlier snapshot of the disk, which must not change during the export.</param>
    /// <param name="file">Receives a qcow2 image with the differences.</param>
    public Task ExportAsync(StoredVolume volume, StoredVolume since, Stream file, IProgress<double> progress, CancellationToken stop) => ReadAsync(volume, since, async (layer, data) =>
    {
        await new DifferenceImage(new Qcow2Writer(file, layer.SizeBytes) { IsIncrement = true }, layer.Runs!)
            .WriteAsync(piece => piece.ForDataAsync((at, buffer) => data.ReadAsync(at, buffer).AsTask()), progress, stop);
        return true;
    });

    /// <param name="since">An earlier snapshot of the disk, for an incremental download; null for a full one.</param>
    public async Task DownloadAsync(StoredVolume volume, StoredVolume? since, Download download, CancellationToken stop)
    {
        await using var snapshot = await SnapshotAsync(volume);
        using var open = disks.Open(volume.Name, snapshot.Path, readOnly: true, volume.Notes.SizeBytes);
        // H13: a guest may be paused until the download is open, so the snapshot is mapped only afterwards.
        var whole = open.Layer with { Runs = [new DiskRun(0, open.Layer.SizeBytes, Zero: false)] };
        await using var disk = new KnownDisk(await Imager.Transfer.OpenAsync([whole], stop), () => MapAsync(snapshot, since));
        await download.RunAsync(disk, disk.SizeBytes, () => true, stop);
    }

    public Task<MeasureReply> MeasureAsync(StoredVolume volume, CancellationToken stop) => ReadAsync(volume, null, async (layer, _) =>
        SizeRequirement.Of(volume.Notes.SizeBytes, await Imager.Content.MeasureAsync([layer], VolumeFormat.Cow, stop), GrowthPolicy.Default,
            DomainLimits.ExtentBytes));

    async Task<T> ReadAsync<T>(StoredVolume volume, StoredVolume? since, Func<ImageLayer, IDataDevice, Task<T>> act)
    {
        await using var snapshot = await SnapshotAsync(volume);
        using var open = disks.Open(volume.Name, snapshot.Path, readOnly: true, volume.Notes.SizeBytes);
        return await act(open.Layer with { Runs = await MapAsync(snapshot, since) }, open.Data);
    }

    Task<IVolumeDraft> SnapshotAsync(StoredVolume volume) =>
        store.SnapshotAsync(volume, volume.Notes with { Uuid = RandomIdentity.Guid(ports.Choice), IsTemplate = false, Resets = false });

    /// <summary>Maps the snapshot, because the volume itself may be written meanwhile.</summary>
    static async Task<IReadOnlyList<DiskRun>> MapAsync(IVolumeDraft snapshot, StoredVolume? since)
    {
        var runs = await snapshot.RunsAsync(since);
        return [.. runs.Select(run => new DiskRun(run.Start, run.Length, run.Kind == RunKind.Zero, run.Kind == RunKind.Same))];
    }
}

using OvirtSpm.Formats.Qcow2;
using OvirtSpm.VolumeOps.Devices;

namespace OvirtSpm.VolumeOps.Copies;

/// <summary>Copies what an overlay without data reads from its parents into it, without QEMU.</summary>
/// <remarks>
/// The data and a new set of tables are stored beyond the image's end, where nothing refers to them. Once they are durable, the write of
/// one sector points the header to them. After a crash, the image is therefore either empty or complete, and reads the same in both cases.
/// </remarks>
sealed class EmptyOverlay(VolumeWriter volume, long sizeBytes, long endBytes)
{
    const int Cluster = Qcow2Writer.ClusterBytes;

    /// <returns>Null if the image is left to QEMU: it has data, or features that <see cref="Qcow2Writer"/> would not keep.</returns>
    public static async Task<EmptyOverlay?> TryOpenAsync(IExtentSpace space, ImageLayer layer, GrowLayer grow, Func<bool> mayWrite)
    {
        var stored = new VolumeImage(SegmentTable.Of(space, layer.Volume, layer.Segments));
        try
        {
            var image = await Qcow2Image.OpenAsync(stored);
            var isPlain = image.Header is
            {
                Version: 3, ClusterBytes: Cluster, RefcountBits: 16, Snapshots: 0, Encryption: Qcow2Encryption.None,
                Incompatible: Qcow2Incompatible.None, Autoclear: Qcow2Autoclear.None,
            };
            if (!isPlain || !image.Header.IsOnCluster(image.Header.VirtualSizeBytes)
                || await Qcow2Map.ReadAsync(image).AnyAsync(extent => extent.Kind != MapKind.Unallocated))
            {
                return null;
            }
            var end = await Qcow2End.FindAsync(stored);
            return new EmptyOverlay(new VolumeWriter(space, layer, grow, mayWrite), image.Header.VirtualSizeBytes, end.EndOffset);
        }
        catch (Qcow2Refused)
        {
            return null;
        }
    }

    /// <param name="chain">The disk as it reads through this overlay.</param>
    /// <param name="needed">The ranges to copy, in any order.</param>
    public async Task FillAsync(IRawDisk chain, IEnumerable<DiskRun> needed, IProgress<double> progress)
    {
        var runs = WholeClusters(needed);
        var (doneBytes, allBytes) = (0L, DiskPiece.DataBytes(runs));
        var data = new NewQcow2Disk(volume, sizeBytes, endBytes);
        List<MapExtent> zeros = [];
        using var buffers = volume.RentBuffer(CopyPipeline.BufferBytes);
        await CopyPipeline.RunAsync(runs, async piece =>
        {
            await chain.ReadAsync(piece);
            var sparse = piece.WithoutZeros(Cluster);
            lock (zeros)
            {
                // Zeros are recorded, because they may hide the data of a layer that stays in the chain.
                zeros.AddRange(sparse.Runs.Where(run => run.Zero).Select(run => new MapExtent(run.Start, run.Length, MapKind.Zero, null)));
            }
            await data.WriteAsync(sparse, CancellationToken.None);
        }, piece =>
        {
            doneBytes += piece.Data.Length;
            progress.Report((double)doneBytes / allBytes);
            return Task.CompletedTask;
        }, CancellationToken.None, buffers?.Memory ?? default);

        var header = new byte[volume.SectorSize];
        await volume.ReadAsync(0, header);
        await new Qcow2Writer(new VolumeStream(volume), sizeBytes).ReplaceTablesAsync(
            data.Stored.Concat(zeros).OrderBy(extent => extent.Start), endBytes, data.EndBytes, header, CancellationToken.None);
        await volume.FlushAsync();
        await volume.WriteAsync(0, header);
        await volume.FlushAsync();
    }

    List<DiskRun> WholeClusters(IEnumerable<DiskRun> runs)
    {
        var covered = new Coverage(sizeBytes);
        foreach (var run in runs)
        {
            var start = run.Start / Cluster * Cluster;
            covered.Add(start, CowSizes.RoundUp(run.End, Cluster) - start);
        }
        return [.. covered.Within(0, sizeBytes).Select(part => new DiskRun(part.OffsetBytes, part.LengthBytes, Zero: false))];
    }
}

using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>R46: measures the holes of a raw file that the merge of its overlay fills.</summary>
static class RawGrowth
{
    /// <summary>QEMU commits into a raw image in units of this size.</summary>
    const int UnitBytes = 64 << 10;

    const int BlockBytes = 4096, ReadBytes = 4 << 20;

    /// <param name="runs">The raw file's data and holes, as its file system reports them.</param>
    /// <param name="allocatedBytes">The raw file's allocation. Preallocated ranges are reported as holes, but need no space.</param>
    /// <param name="punchesHoles">The merge does not write the overlay's zeros.</param>
    /// <exception cref="Qcow2Refused"/>
    public static async Task<long> MeasureAsync(
        IImageArea overlay, IImageArea raw, IReadOnlyList<DiskRun> runs, long allocatedBytes, bool punchesHoles, CancellationToken stop)
    {
        var written = await WrittenAsync(overlay, writesZeros: !punchesHoles);
        var within = Overlap(written, [new(0, raw.SizeBytes, Zero: false)]);
        var beyond = written.Sum(run => run.Length) - within;
        if (allocatedBytes >= raw.SizeBytes)
        {
            return beyond;
        }
        // If the file system reports no holes, as NFS before 4.2 does, every block of zeros counts as one.
        var overwritten = runs.Any(run => run.Zero)
            ? Overlap(written, runs.Where(run => !run.Zero)) : await NonzeroBytesAsync(written, raw, stop);
        return beyond + Math.Min(within - overwritten, raw.SizeBytes - allocatedBytes);
    }

    static async Task<List<DiskRun>> WrittenAsync(IImageArea overlay, bool writesZeros)
    {
        var (written, done) = (new List<DiskRun>(), 0L);
        await foreach (var extent in Qcow2Map.ReadAsync(await Qcow2Image.OpenAsync(overlay)))
        {
            var end = extent.Start + extent.Length;
            if (extent.Kind == MapKind.Zero && !writesZeros)
            {
                // A partial unit at either end is copied as data.
                Add(extent.Start, extent.Start);
                Add(end, end);
            }
            else if (extent.Kind != MapKind.Unallocated)
            {
                Add(extent.Start, end);
            }
        }
        return [.. DiskRuns.Merge(written)];

        void Add(long from, long to)
        {
            var start = Math.Max(done, from / UnitBytes * UnitBytes);
            done = CowSizes.RoundUp(to, UnitBytes);
            written.Add(new(start, done - start, Zero: false));
        }
    }

    static long Overlap(List<DiskRun> written, IEnumerable<DiskRun> data)
    {
        var (bytes, covered) = (0L, 0L);
        foreach (var run in written.Concat(data).OrderBy(run => run.Start))
        {
            bytes += Math.Clamp(covered - run.Start, 0, run.Length);
            covered = Math.Max(covered, run.End);
        }
        return bytes;
    }

    static async Task<long> NonzeroBytesAsync(List<DiskRun> written, IImageArea raw, CancellationToken stop)
    {
        var (bytes, buffer) = (0L, new byte[ReadBytes]);
        foreach (var run in written)
        {
            var end = Math.Min(run.End, raw.SizeBytes);
            for (var at = run.Start; at < end; at += ReadBytes)
            {
                stop.ThrowIfCancellationRequested();
                var piece = buffer.AsMemory(0, (int)Math.Min(ReadBytes, end - at));
                await raw.ReadAsync(at, piece);
                bytes += ZeroRuns.Data(piece, at, BlockBytes).Sum(data => data.Bytes.Length);
            }
        }
        return bytes;
    }
}

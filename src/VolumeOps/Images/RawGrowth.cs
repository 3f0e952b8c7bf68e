using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>R46: measures the holes of a raw file that the merge of its overlay fills.</summary>
static class RawGrowth
{
    /// <summary>QEMU commits into a raw image in units of this size.</summary>
    const int UnitBytes = 64 << 10;

    const int BlockBytes = 4096, ReadBytes = 4 << 20;

    /// <param name="runs">The raw file's data and holes, as its file system reports them.</param>
    /// <param name="isSparse">The merge may punch holes instead of writing zeros.</param>
    /// <exception cref="Qcow2Refused"/>
    public static async Task<long> MeasureAsync(
        IImageArea overlay, IImageArea raw, IReadOnlyList<DiskRun> runs, bool isSparse, CancellationToken stop)
    {
        // NFS before 4.2 neither reports holes nor punches them, so every block of zeros counts as a hole there.
        var knowsHoles = runs.Any(run => run.Zero);
        var written = await WrittenAsync(overlay, writesZeros: !(knowsHoles && isSparse));
        var overwritten = knowsHoles ? Overlap(written, runs.Where(run => !run.Zero)) : await NonzeroBytesAsync(written, raw, stop);
        return written.Sum(run => run.Length) - overwritten;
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

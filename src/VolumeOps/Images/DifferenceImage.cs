using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>Writes the changes since an earlier state of a disk as a qcow2 overlay for a copy of that state.</summary>
static class DifferenceImage
{
    const int PieceBytes = 4 << 20;

    /// <param name="file">An empty, seekable stream.</param>
    /// <param name="runs">Runs that cover the whole disk in order, without gaps.</param>
    /// <param name="read">Reads the disk. Unchanged data is read only from clusters that contain a boundary between runs.</param>
    /// <param name="isIncrement">False where the former state is an empty disk.</param>
    public static async Task WriteAsync(
        Stream file, long sizeBytes, IReadOnlyList<DiskRun> runs, Func<long, Memory<byte>, Task> read, IProgress<double> progress,
        CancellationToken stop, bool isIncrement = true)
    {
        var image = new Qcow2Writer(file, sizeBytes) { IsIncrement = isIncrement };
        var buffer = new byte[PieceBytes];
        foreach (var run in OnClusters(runs, sizeBytes).Where(run => !run.Same))
        {
            if (run.Zero)
            {
                await image.ZeroAsync(run.Start, run.Length, stop);
                continue;
            }
            for (var at = run.Start; at < run.Start + run.Length; at += PieceBytes)
            {
                stop.ThrowIfCancellationRequested();
                var piece = buffer.AsMemory(0, (int)Math.Min(PieceBytes, run.Start + run.Length - at));
                await read(at, piece);
                await WriteAsync(image, at, piece, stop);
                progress.Report((double)(at + piece.Length) / sizeBytes);
            }
        }
        await image.FinishAsync(stop);
        progress.Report(1);
    }

    /// <summary>Aligns the runs to clusters. The overlay stores whole clusters, so one in which two runs meet is treated as data.</summary>
    internal static IEnumerable<DiskRun> OnClusters(IReadOnlyList<DiskRun> runs, long sizeBytes)
    {
        const int cluster = Qcow2Writer.ClusterBytes;
        var emitted = 0L;
        foreach (var run in runs)
        {
            var (start, end) = (run.Start, run.Start + run.Length);
            var (first, last) = (Math.Min(sizeBytes, (start + cluster - 1) / cluster * cluster), end == sizeBytes ? end : end / cluster * cluster);
            if (first > emitted)
            {
                yield return new DiskRun(emitted, first - emitted, Zero: false);
                emitted = first;
            }
            if (last > emitted)
            {
                yield return run with { Start = emitted, Length = last - emitted };
                emitted = last;
            }
        }
    }

    static async Task WriteAsync(Qcow2Writer image, long offsetBytes, ReadOnlyMemory<byte> data, CancellationToken stop)
    {
        foreach (var (offset, bytes, isZero) in ZeroRuns.Split(data, offsetBytes, Qcow2Writer.ClusterBytes))
        {
            await (isZero ? image.ZeroAsync(offset, bytes.Length, stop) : image.WriteAsync(offset, bytes, stop));
        }
    }
}

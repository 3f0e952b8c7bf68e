using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>Writes a disk as a qcow2 image: all of its data, or only the changes since an earlier state.</summary>
/// <param name="runs">Runs that cover the whole disk in order, without gaps.</param>
sealed class DifferenceImage(Qcow2Writer image, IReadOnlyList<DiskRun> runs)
{
    const int Cluster = Qcow2Writer.ClusterBytes;

    byte[]? before;

    /// <summary>The earlier state, if it is available. Zeros are then recorded only where it has data.</summary>
    public IImageFile? Former { get; init; }

    /// <summary>The runs do not show what has changed, so their data is compared with <see cref="Former"/>.</summary>
    public bool Compares { get; init; }

    /// <summary>Stores clusters that contain data.</summary>
    public Func<long, ReadOnlyMemory<byte>, CancellationToken, Task> Store { get; init; } = image.WriteAsync;

    /// <summary>The cluster-aligned runs that may be stored.</summary>
    public IEnumerable<DiskRun> Changes => DiskRuns.Merge(OnClusters(DiskRuns.Merge(runs), image.SizeBytes)
        .SelectMany(run => run.Same ? [] : run.Zero ? Erased(run) : [run]));

    /// <param name="read">Reads the disk. Unchanged data is read only from clusters that contain a boundary between runs.</param>
    /// <param name="buffers">See <see cref="CopyPipeline"/>.</param>
    public async Task WriteAsync(PieceStep read, IProgress<double> progress, CancellationToken stop, Memory<byte> buffers = default)
    {
        await CopyPipeline.RunAsync(Changes, read, async piece =>
        {
            foreach (var (run, data) in piece.Parts())
            {
                if (run.Zero)
                {
                    await image.ZeroAsync(run.Start, run.Length, stop);
                }
                // The buffers for the comparison and the compression are smaller than a large piece.
                for (var at = 0; at < data.Length; at += DiskPiece.MaxBytes)
                {
                    var part = data[at..Math.Min(at + DiskPiece.MaxBytes, data.Length)];
                    await (Compares ? CompareAsync(run.Start + at, part, stop) : StoreAsync(run.Start + at, part, stop));
                }
            }
            progress.Report((double)piece.End / image.SizeBytes);
        }, stop, buffers);
        await image.FinishAsync(stop);
        progress.Report(1);
    }

    /// <summary>Aligns the runs to clusters. The overlay stores whole clusters, so one in which two runs meet is treated as data.</summary>
    static IEnumerable<DiskRun> OnClusters(IEnumerable<DiskRun> runs, long sizeBytes)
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

    /// <summary>The clusters of a zero run in which the earlier state may have had data.</summary>
    IEnumerable<DiskRun> Erased(DiskRun zeros)
    {
        for (var at = zeros.Start; image.IsIncrement && at < Math.Min(zeros.End, Former?.SizeBytes ?? long.MaxValue);)
        {
            var (isData, end) = Former?.RunAt(at) ?? (true, zeros.End);
            if (isData)
            {
                (at, end) = (at / Cluster * Cluster, Math.Min(CowSizes.RoundUp(end, Cluster), zeros.End));
                yield return new DiskRun(at, end - at, Zero: true);
            }
            at = end;
        }
    }

    async Task CompareAsync(long offsetBytes, ReadOnlyMemory<byte> data, CancellationToken stop)
    {
        // The disk may have grown since the earlier state.
        var known = (int)Math.Clamp(Former!.SizeBytes - offsetBytes, 0, data.Length);
        before ??= new byte[DiskPiece.MaxBytes];
        await Former.ReadAsync(offsetBytes, before.AsMemory(0, known));
        before.AsSpan(known..data.Length).Clear();
        var changed = 0;
        for (var at = 0; at < data.Length; at += Cluster)
        {
            var end = Math.Min(at + Cluster, data.Length);
            if (data.Span[at..end].SequenceEqual(before.AsSpan(at..end)))
            {
                await StoreAsync(offsetBytes + changed, data[changed..at], stop);
                changed = end;
            }
        }
        await StoreAsync(offsetBytes + changed, data[changed..], stop);
    }

    async Task StoreAsync(long offsetBytes, ReadOnlyMemory<byte> data, CancellationToken stop)
    {
        foreach (var (offset, bytes, isZero) in ZeroRuns.Split(data, offsetBytes, Cluster))
        {
            await (!isZero ? Store(offset, bytes, stop)
                : image.IsIncrement ? image.ZeroAsync(offset, bytes.Length, stop) : Task.CompletedTask);
        }
    }
}

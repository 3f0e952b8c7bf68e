using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.VolumeOps.Copies;

/// <summary>Copies a disk's guest-visible contents. Clusters of zeros stay unallocated wherever the target allows it.</summary>
static class DiskCopy
{
    /// <summary>Fills and completes a new volume.</summary>
    /// <param name="buffers">See <see cref="CopyPipeline"/>.</param>
    public static async Task ToVolumeAsync(
        IRawDisk source, IRawDisk target, Memory<byte> buffers, IProgress<double> progress, CancellationToken stop)
    {
        var runs = (await source.RunsAsync(stop)).Where(run => !(run.Zero && target.IsBlank)).ToList();
        var (doneBytes, allBytes) = (0L, runs.Sum(run => run.Length));
        runs = await ClusterSharing.RunAsync(source, target, runs, bytes => progress.Report((double)(doneBytes += bytes) / allBytes), stop);
        await CopyPipeline.RunAsync(runs, async piece =>
        {
            await source.ReadAsync(piece);
            var sparse = piece.WithoutZeros(Qcow2Writer.ClusterBytes);
            await target.WriteAsync(sparse, stop);
            await Task.WhenAll(sparse.Runs.Where(run => run.Zero && !target.IsBlank).Select(ZeroAsync));
        }, piece =>
        {
            doneBytes += piece.Runs.Sum(run => run.Length);
            progress.Report((double)doneBytes / allBytes);
            return Task.CompletedTask;
        }, stop, buffers);
        await target.CompleteAsync(stop);

        async Task ZeroAsync(DiskRun run) => await target.ZeroAsync(run.Start, run.Length, stop);
    }

    /// <summary>Writes a sparse raw image to an empty file.</summary>
    public static async Task ToRawFileAsync(DiskReader source, Stream file, IProgress<double> progress, CancellationToken stop)
    {
        file.SetLength(source.SizeBytes);
        await CopyPipeline.RunAsync(source.Runs.Where(run => !run.Zero), source.Read, async piece =>
        {
            var sparse = piece.WithoutZeros(Qcow2Writer.ClusterBytes);
            foreach (var (run, data) in file is IPieceFile scattered ? scattered.WriteSome(sparse) : sparse.DataParts())
            {
                file.Position = run.Start;
                await file.WriteAsync(data, CancellationToken.None);
            }
            progress.Report((double)piece.End / source.SizeBytes);
        }, stop, source.Buffers);
        await file.FlushAsync(stop);
    }

    /// <summary>Writes a qcow2 image to an empty file.</summary>
    /// <param name="isIncrement">The runs that are marked as unchanged stay unallocated.</param>
    public static Task ToQcow2FileAsync(
        DiskReader source, Stream file, bool isIncrement, IProgress<double> progress, CancellationToken stop) =>
        new DifferenceImage(new Qcow2Writer(file, source.SizeBytes) { IsIncrement = isIncrement }, source.Runs)
            .WriteAsync(source.Read, progress, stop, source.Buffers);

    /// <summary>The size of a qcow2 image with the disk's data and with the tables of a full disk, as in <c>qemu-img measure</c>.</summary>
    public static async Task<long> MeasureAsync(IRawDisk source, CancellationToken stop)
    {
        var (bytes, counted) = (Qcow2Writer.MetadataBytes(source.SizeBytes), 0L);
        foreach (var run in (await source.RunsAsync(stop)).Where(run => !run.Zero))
        {
            var start = Math.Max(counted, run.Start - run.Start % Qcow2Writer.ClusterBytes);
            counted = CowSizes.RoundUp(run.End, Qcow2Writer.ClusterBytes);
            bytes += counted - start;
        }
        return bytes;
    }
}

/// <summary>A disk that is read in pieces.</summary>
/// <param name="Buffers">See <see cref="CopyPipeline"/>.</param>
sealed record DiskReader(long SizeBytes, IReadOnlyList<DiskRun> Runs, PieceStep Read, Memory<byte> Buffers);

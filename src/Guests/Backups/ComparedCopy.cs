using OvirtSpm.Formats.Qcow2;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Backups;

/// <summary>Backs up a disk without a guest. No dirty bitmap is available, so an increment is found by comparing the data.</summary>
static class ComparedCopy
{
    const int PieceBytes = 4 << 20;

    /// <param name="former">The previous backup; null for a full one.</param>
    /// <returns>How many bytes were read from the disk.</returns>
    public static async Task<long> WriteAsync(
        IRawDisk disk, IImageFile? former, string path, IProgress<double> progress, CancellationToken stop)
    {
        await using var file = PrivateFile.Create(path);
        var image = new Qcow2Writer(file, disk.SizeBytes) { IsIncrement = former is not null };
        var (now, before, read) = (new byte[PieceBytes], new byte[PieceBytes], 0L);
        foreach (var run in DifferenceImage.OnClusters(await disk.RunsAsync(stop), disk.SizeBytes))
        {
            for (long at = run.Start, end = Math.Min(run.Start + run.Length, disk.SizeBytes); at < end; at += PieceBytes)
            {
                stop.ThrowIfCancellationRequested();
                var length = (int)Math.Min(PieceBytes, end - at);
                // The disk may have grown since the previous backup.
                var known = (int)Math.Clamp((former?.SizeBytes ?? 0) - at, 0, length);
                var wasZero = known == 0 || former!.RunAt(at) is (false, var zeroEnd) && zeroEnd >= at + known;
                if (run.Zero && wasZero)
                {
                    continue;
                }
                Array.Clear(now, 0, length);
                Array.Clear(before, 0, length);
                await (run.Zero ? Task.CompletedTask : disk.ReadAsync(at, now.AsMemory(0, length), stop));
                await (wasZero ? ValueTask.CompletedTask : former!.ReadAsync(at, before.AsMemory(0, known)));
                await WriteChangesAsync(image, at, now.AsMemory(0, length), before, stop);
                read += run.Zero ? 0 : length;
                progress.Report((double)(at + length) / disk.SizeBytes);
            }
        }
        await image.FinishAsync(stop);
        file.Flush(flushToDisk: true);
        return read;
    }

    static async Task WriteChangesAsync(Qcow2Writer image, long offsetBytes, Memory<byte> now, byte[] before, CancellationToken stop)
    {
        for (var at = 0; at < now.Length; at += Qcow2Writer.ClusterBytes)
        {
            var cluster = now[at..Math.Min(at + Qcow2Writer.ClusterBytes, now.Length)];
            if (!before.AsSpan(at).StartsWith(cluster.Span))
            {
                await (cluster.Span.ContainsAnyExcept((byte)0)
                    ? image.WriteAsync(offsetBytes + at, cluster, stop) : image.ZeroAsync(offsetBytes + at, cluster.Length, stop));
            }
        }
    }
}

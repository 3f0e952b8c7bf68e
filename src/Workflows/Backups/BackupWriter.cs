using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.Workflows.Backups;

/// <summary>A disk to back up.</summary>
/// <param name="Former">The backup that an increment is based on, if it is available.</param>
/// <param name="Compares">No dirty bitmap is available, so the changes are found by comparing the data.</param>
/// <param name="Buffers">See <see cref="CopyPipeline"/>.</param>
sealed record BackupSource(
    long SizeBytes, IReadOnlyList<DiskRun> Runs, PieceStep Read, bool IsIncrement, IImageFile? Former = null, bool Compares = false,
    Memory<byte> Buffers = default);

/// <param name="ReadBytes">The bytes that were read from the disk.</param>
sealed record WrittenBackup(long ReadBytes, string Sha256);

/// <summary>Writes the qcow2 files of backups.</summary>
/// <param name="BytesPerSecond">The limit on reading a disk; 0 for none.</param>
sealed record BackupWriter(bool Compresses = false, long BytesPerSecond = 0)
{
    /// <summary>At much lower rates, the pauses between pieces would reach the idle timeout of a download.</summary>
    public const long LowestRate = 64 << 10;

    public async Task<WrittenBackup> WriteAsync(BackupSource disk, string path, IProgress<double> progress, CancellationToken stop)
    {
        var (read, due, started) = (0L, TimeSpan.Zero, TimeProvider.System.GetTimestamp());
        byte[]? hash;
        await using (var file = new BulkFile(path))
        {
            var image = new Qcow2Writer(file, disk.SizeBytes) { IsIncrement = disk.IsIncrement, UsesZstd = Compresses };
            var copy = new DifferenceImage(image, disk.Runs)
            {
                Former = disk.Former, Compares = disk.Compares,
                Store = Compresses ? new ClusterCompressor(image).WriteAsync : image.WriteAsync,
            };
            if (Compresses)
            {
                Zstd.Require();
            }
            else if (!disk.Compares)
            {
                image.Expect(copy.Changes.Select(run => (run.Start, run.Length, run.Zero)));
            }
            // Large pieces would turn a limited rate into bursts.
            var isLimited = BytesPerSecond > 0 && !disk.Buffers.IsEmpty;
            await copy.WriteAsync(ReadAsync, progress, stop, isLimited ? disk.Buffers[..CopyPipeline.BufferBytes] : disk.Buffers);
            FileFlush.ToStorage(file);
            hash = image.Sha256;
        }
        return new(read, hash is null ? await BackupManifest.HashAsync(path, stop) : Convert.ToHexStringLower(hash));

        async Task ReadAsync(DiskPiece piece)
        {
            read += piece.Data.Length;
            if (BytesPerSecond > 0)
            {
                // A stall earns no credit, so no burst follows it.
                var now = TimeProvider.System.GetElapsedTime(started);
                due = (due > now ? due : now) + TimeSpan.FromSeconds((double)piece.Data.Length / BytesPerSecond);
                await Task.Delay(due - now, stop);
            }
            await disk.Read(piece);
        }
    }
}

namespace OvirtSpm.Storage.Local.Sources;

/// <summary>A template source that reads a disk's guest-visible contents, whatever its stored format.</summary>
sealed class DiskSource(IRawDisk disk, IDiskFiles files) : ITemplateSource, ITemplatePieces
{
    const int PieceBytes = 4 << 20, InFlight = 4;

    /// <summary>The granularity at which zeros are skipped; smaller holes would fragment the file.</summary>
    const int HoleBytes = 64 << 10;

    /// <summary>ENOSPC.</summary>
    const int NoSpaceLeft = 28;

    public long SizeBytes => LocalDescription.RoundSize(disk.SizeBytes);

    public ITemplatePieces Pieces => this;

    /// <summary>The size, which is all that a server reveals about the version of its disk.</summary>
    public string? Edition => $"{SizeBytes} bytes";

    public async Task FillAsync(string path, IProgress<double> progress, CancellationToken stop)
    {
        var rising = new RisingProgress(progress);
        using var target = files.Open(path, readOnly: false, SizeBytes);
        var pieces = PiecesOf(await disk.RunsAsync(stop)).ToList();
        var (done, all) = (0L, pieces.Sum(piece => (long)piece.Length));
        await Parallel.ForEachAsync(pieces, new ParallelOptions { MaxDegreeOfParallelism = InFlight, CancellationToken = stop }, async (piece, ended) =>
        {
            // Pad with zeros to whole blocks of the target.
            var buffer = new byte[LocalDescription.RoundSize(piece.Length)];
            await disk.ReadAsync(piece.Start, buffer.AsMemory(0, piece.Length), ended);
            try
            {
                await WriteAsync(target.Data, piece.Start, buffer);
            }
            catch (IOException failed) when (failed.HResult == NoSpaceLeft)
            {
                throw Refusal.NoSpace(
                    $"there is no space left for {path}; the partial copy was discarded. Delete volumes, or enlarge their storage.");
            }
            rising.Report((double)Interlocked.Add(ref done, piece.Length) / all);
        });
        await target.Data.FlushAsync();
        rising.Report(1);
    }

    public async Task ReadAsync(long offsetBytes, Memory<byte> buffer, CancellationToken stop)
    {
        var there = (int)Math.Clamp(disk.SizeBytes - offsetBytes, 0, buffer.Length);
        await disk.ReadAsync(offsetBytes, buffer[..there], stop);
        buffer.Span[there..].Clear();
    }

    public Task<IReadOnlyList<DiskRun>> RunsAsync(CancellationToken stop) => disk.RunsAsync(stop);

    public ValueTask DisposeAsync() => disk.DisposeAsync();

    /// <summary>Splits the data runs into block-aligned pieces. A block that two runs share is copied with the first.</summary>
    IEnumerable<(long Start, int Length)> PiecesOf(IReadOnlyList<DiskRun> runs)
    {
        var next = 0L;
        foreach (var run in runs.Where(run => !run.Zero))
        {
            var end = Math.Min(LocalDescription.RoundSize(run.Start + run.Length), disk.SizeBytes);
            for (var at = Math.Max(run.Start / 4096 * 4096, next); at < end; at = next)
            {
                next = Math.Min(at + PieceBytes, end);
                yield return (at, (int)(next - at));
            }
        }
    }

    static async Task WriteAsync(IDataDevice target, long offsetBytes, byte[] piece)
    {
        foreach (var (offset, data) in ZeroRuns.Data(piece, offsetBytes, HoleBytes))
        {
            await target.WriteAsync(offset, data);
        }
    }
}

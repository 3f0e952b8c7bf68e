using System.Buffers;
using OvirtSpm.Formats.Foreign;

namespace OvirtSpm.Api.Client;

/// <summary>Sends the content of one upload. Several pieces are in flight, so that reading, the network and the writes overlap.</summary>
sealed class UploadSender(NodeClient spm, string transfer, long sizeBytes, IProgress<double> progress, CancellationToken stop)
    : IAsyncDisposable
{
    public const int PieceBytes = 4 << 20;

    const int InFlight = 4, ClusterBytes = 64 << 10;

    readonly Queue<Task> sending = [];
    readonly Coverage sent = new(sizeBytes);

    public bool HasSentAll => sent.IsWhole;

    /// <summary>Sends the parts of the given ranges that have not been sent yet. The ranges must be in ascending order.</summary>
    public async Task SendMissingAsync(IEnumerable<DiskRun> runs, Func<long, Memory<byte>, Task> read)
    {
        var gaps = new Queue<(long OffsetBytes, long LengthBytes)>(sent.Missing(int.MaxValue));
        foreach (var run in runs)
        {
            // QEMU rounds the size up to whole sectors. The padding is outside every gap, so it is not sent.
            for (var end = run.Start + run.Length; gaps.TryPeek(out var gap) && gap.OffsetBytes < end; gaps.Dequeue())
            {
                var (from, gapEnd) = (Math.Max(run.Start, gap.OffsetBytes), gap.OffsetBytes + gap.LengthBytes);
                await SendAsync(new DiskRun(from, Math.Min(end, gapEnd) - from, run.Zero), read);
                if (gapEnd > end)
                {
                    break;
                }
            }
        }
    }

    /// <summary>Sends one range, and returns when its last piece is in flight.</summary>
    public async Task SendAsync(DiskRun run, Func<long, Memory<byte>, Task> read)
    {
        for (long at = run.Start, end = run.Start + run.Length, length; at < end; at += length)
        {
            await (sending.Count == InFlight ? sending.Dequeue() : Task.CompletedTask);
            stop.ThrowIfCancellationRequested();
            length = run.Zero ? end - at : Math.Min(PieceBytes, end - at);
            sending.Enqueue(run.Zero ? ZeroAsync(at, length) : PutAsync(at, (int)length, read));
            sent.Add(at, length);
            progress.Report((double)sent.CoveredBytes / sizeBytes);
        }
    }

    /// <summary>Waits until the SPM has acknowledged every piece.</summary>
    public Task CompleteAsync() => Task.WhenAll(sending);

    public async ValueTask DisposeAsync() => await Task.WhenAny(CompleteAsync());

    Task ZeroAsync(long at, long length) => spm.ChangeUploadAsync(transfer, new UploadChange.Zero(at, length));

    /// <summary>Clusters of zeros are not sent as data, so that they stay unallocated.</summary>
    async Task PutAsync(long at, int length, Func<long, Memory<byte>, Task> read)
    {
        using var buffer = MemoryPool<byte>.Shared.Rent(PieceBytes);
        var piece = buffer.Memory[..length];
        await read(at, piece);
        foreach (var (offset, bytes, isZero) in ZeroRuns.Split(piece, at, ClusterBytes))
        {
            await (isZero ? ZeroAsync(offset, bytes.Length) : spm.PutAsync(transfer, offset, bytes));
        }
    }
}

using OvirtSpm.Formats.Foreign;
using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.Api.Client;

/// <summary>Sends the content of one upload, and tracks which ranges have been sent.</summary>
sealed class UploadSender(TransferChannel upload, long sizeBytes, IProgress<double> progress, CancellationToken stop)
    : IAsyncDisposable
{
    readonly CopyPipeline pipeline = new(stop, upload.Buffers);
    readonly Coverage sent = new(sizeBytes);
    long acknowledgedBytes;

    public bool HasSentAll => sent.IsWhole;

    /// <summary>Sends the parts of the given ranges that have not been sent yet.</summary>
    public Task SendMissingAsync(IEnumerable<DiskRun> runs, PieceStep read)
    {
        // QEMU rounds the size up to whole sectors. The padding is outside every gap, so it is not sent.
        var gaps = new Coverage(sizeBytes);
        foreach (var (offset, length) in sent.Missing(int.MaxValue))
        {
            gaps.Add(offset, length);
        }
        return SendAsync(runs.SelectMany(
            run => gaps.Within(run.Start, run.Length), (run, gap) => new DiskRun(gap.OffsetBytes, gap.LengthBytes, run.Zero)), read);
    }

    /// <summary>Sends ranges in ascending order, and returns when their last piece is in flight.</summary>
    public Task SendAsync(IEnumerable<DiskRun> runs, PieceStep read) => pipeline.AddAsync(runs, async piece =>
    {
        foreach (var run in piece.Runs)
        {
            sent.Add(run.Start, run.Length);
        }
        await read(piece);
        // Clusters of zeros are not sent as data, so that they stay unallocated.
        await upload.PutAsync(piece.WithoutZeros(Qcow2Writer.ClusterBytes));
    }, piece =>
    {
        progress.Report((double)(acknowledgedBytes += piece.Runs.Sum(run => run.Length)) / sizeBytes);
        return Task.CompletedTask;
    });

    /// <summary>Waits until every piece has been acknowledged, and the upload can be finished.</summary>
    public async Task CompleteAsync()
    {
        await pipeline.CompleteAsync();
        await upload.CompleteAsync();
    }

    public ValueTask DisposeAsync() => pipeline.DisposeAsync();
}

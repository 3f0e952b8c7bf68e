using System.IO.Hashing;

namespace OvirtSpm.VolumeOps.Devices;

/// <summary>Fills the whole buffer from a volume at an offset, or throws.</summary>
delegate Task ReadContent(long offsetBytes, Memory<byte> into);

/// <summary>Copies a volume's bytes verbatim into target extents, and verifies them by reading them back.</summary>
/// <remarks>R13: the fence is checked before each write of at most <see cref="DiskPiece.MaxBytes"/>.</remarks>
static class ExtentCopy
{
    const int HoleBytes = 64 << 10;

    /// <param name="source">Must supply as many bytes as <paramref name="target"/> holds.</param>
    /// <param name="mayContinue">The fence of the target's SPM. The source checks its own.</param>
    /// <param name="done">Receives the completed share, of which the verification is the second half.</param>
    /// <param name="isEmpty">The target already reads as zeros, so all-zero pieces are skipped and it stays sparse.</param>
    /// <param name="runs">The ranges to copy or to zero; null copies everything.</param>
    /// <exception cref="Refusal">The term ended or the verification failed. The target must not be used.</exception>
    public static async Task RunAsync(
        string name, ReadContent source, IReadOnlyList<VolumeSegment> target, Func<bool> mayContinue, Action<double> done,
        CancellationToken stop, bool isEmpty = false, IReadOnlyList<DiskRun>? runs = null)
    {
        var table = new SegmentTable(target, 0, 0);
        runs = [.. (runs ?? [new(0, table.AllocatedBytes, Zero: false)]).Where(run => !(run.Zero && isEmpty))];
        var (digests, doneBytes, allBytes) = (new Queue<UInt128>(), 0L, 2 * runs.Sum(run => run.Length));
        await CopyPipeline.RunAsync(runs, async piece =>
        {
            // A remote source needs a connection for each concurrent read.
            foreach (var (run, into) in piece.Parts().Where(part => !part.Run.Zero))
            {
                await source(run.Start, into);
            }
        }, async piece =>
        {
            digests.Enqueue(XxHash128.HashToUInt128(piece.Data.Span));
            foreach (var (run, data) in piece.WithoutZeros(isEmpty ? HoleBytes : DiskPiece.MaxBytes).Parts())
            {
                await (run.Zero && isEmpty ? Task.CompletedTask : WriteAsync(run, data));
            }
            Report(piece);
        }, stop);

        foreach (var device in table.Devices)
        {
            await device.FlushAsync();
        }
        var copy = new VolumeImage(table);
        await CopyPipeline.RunAsync(runs, piece => piece.ForDataAsync((at, into) => copy.ReadAsync(at, into).AsTask()), piece =>
        {
            Check(name, mayContinue, stop);
            if (XxHash128.HashToUInt128(piece.Data.Span) != digests.Dequeue())
            {
                var place = table.FirstPiece(piece.Runs[0].Start, piece.Runs[0].Length);
                throw Refusal.Damaged($"volume {name} was not moved: the data read back from {place.Device.Name} at byte "
                    + $"{place.DeviceOffsetBytes} differs from what was written. Check that device; the volume stays where it was.");
            }
            Report(piece);
            return Task.CompletedTask;
        }, stop);

        void Report(DiskPiece piece) => done((double)(doneBytes += piece.Runs.Sum(run => run.Length)) / allBytes);

        async Task WriteAsync(DiskRun run, Memory<byte> data)
        {
            for (var at = 0L; at < run.Length;)
            {
                var to = table.FirstPiece(run.Start + at, Math.Min(DiskPiece.MaxBytes, run.Length - at));
                Check(name, mayContinue, stop);
                await (run.Zero ? to.Device.ZeroAsync(to.DeviceOffsetBytes, to.LengthBytes, mayPunch: false)
                    : to.Device.WriteAsync(to.DeviceOffsetBytes, data.Slice((int)at, (int)to.LengthBytes)));
                at += to.LengthBytes;
            }
        }
    }

    static void Check(string name, Func<bool> mayContinue, CancellationToken stop)
    {
        stop.ThrowIfCancellationRequested();
        if (!mayContinue())
        {
            throw Refusal.NotLeader(
                $"this host stopped being SPM while volume {name} was being copied. The volume stays where it was; try again.");
        }
    }
}

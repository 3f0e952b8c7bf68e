using System.Collections.Concurrent;
using System.IO.Hashing;
using OvirtSpm.VolumeOps.Copies;

namespace OvirtSpm.VolumeOps.Devices;

/// <summary>Fills the whole buffer from a volume at an offset, or throws. It must not touch the buffer afterwards.</summary>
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
    /// <param name="buffers">If it is empty, the target's device provides them.</param>
    /// <exception cref="Refusal">The term ended or the verification failed. The target must not be used.</exception>
    public static async Task RunAsync(
        string name, ReadContent source, IReadOnlyList<VolumeSegment> target, Func<bool> mayContinue, Action<double> done,
        CancellationToken stop, bool isEmpty = false, IReadOnlyList<DiskRun>? runs = null, Memory<byte> buffers = default)
    {
        var table = new SegmentTable(target, 0, 0);
        runs = [.. (runs ?? [new(0, table.AllocatedBytes, Zero: false)]).Where(run => !(run.Zero && isEmpty))];
        var (doneBytes, allBytes) = (0L, 2 * runs.Sum(run => run.Length));
        var digests = new ConcurrentDictionary<long, UInt128>();
        var requests = new RequestLimit();
        using var rented = buffers.IsEmpty ? table.Devices[0].RentBuffer(CopyPipeline.BufferBytes) : null;
        buffers = rented?.Memory ?? buffers;

        await CopyPipeline.RunAsync(runs, CopyAsync, ReportAsync, stop, buffers);
        foreach (var device in table.Devices)
        {
            await device.FlushAsync();
        }
        await CopyPipeline.RunAsync(runs, VerifyAsync, ReportAsync, stop, buffers);

        async Task CopyAsync(DiskPiece piece)
        {
            // A remote source needs a connection for each concurrent read.
            foreach (var (run, into) in piece.DataParts())
            {
                await source(run.Start, into);
            }
            digests[piece.End] = XxHash128.HashToUInt128(piece.Data.Span);
            foreach (var (run, data) in piece.WithoutZeros(isEmpty ? HoleBytes : DiskPiece.MaxBytes).Parts())
            {
                await (run.Zero && isEmpty ? Task.CompletedTask : WriteAsync(run, data));
            }
        }

        async Task VerifyAsync(DiskPiece piece)
        {
            await piece.ForDataAsync((at, into) => new VolumeImage(table).ReadAsync(at, into).AsTask());
            Check(name, mayContinue, stop);
            if (XxHash128.HashToUInt128(piece.Data.Span) != digests[piece.End])
            {
                var place = table.FirstPiece(piece.Runs[0].Start, piece.Runs[0].Length);
                throw Refusal.Damaged($"volume {name} was not moved: the data read back from {place.Device.Name} at byte "
                    + $"{place.DeviceOffsetBytes} differs from what was written. Check that device; the volume stays where it was.");
            }
        }

        Task ReportAsync(DiskPiece piece)
        {
            doneBytes += piece.Runs.Sum(run => run.Length);
            done((double)doneBytes / allBytes);
            return Task.CompletedTask;
        }

        async Task WriteAsync(DiskRun run, Memory<byte> data)
        {
            for (var at = 0L; at < run.Length;)
            {
                var to = table.FirstPiece(run.Start + at, Math.Min(DiskPiece.MaxBytes, run.Length - at));
                if (run.Zero)
                {
                    await requests.RunOneAsync(
                        to.LengthBytes, () => Fenced(to).ZeroAsync(to.DeviceOffsetBytes, to.LengthBytes, mayPunch: false));
                }
                else
                {
                    var bytes = data.Slice((int)at, (int)to.LengthBytes);
                    await requests.RunAsync(
                        bytes.Length, (start, length) => Fenced(to).WriteAsync(to.DeviceOffsetBytes + start, bytes.Slice(start, length)));
                }
                at += to.LengthBytes;
            }
        }

        IDataDevice Fenced(VolumeSegment to)
        {
            Check(name, mayContinue, stop);
            return to.Device;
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

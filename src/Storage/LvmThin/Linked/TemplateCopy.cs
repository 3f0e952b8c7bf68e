using OvirtSpm.Linux;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Storage.LvmThin.Linked;

/// <summary>Makes what a volume reads from its template its own, by writing it where it was read.</summary>
static class TemplateCopy
{
    const int StepBytes = 4 << 20;

    /// <param name="path">Of the map through which the template is seen.</param>
    /// <param name="own">What the volume has already; all else is looked at.</param>
    public static async Task WriteAsync(string path, long sizeBytes, long chunkBytes, IReadOnlyList<ChangedRun> own, IProgress<double> progress, CancellationToken stop)
    {
        using var device = DirectBlockDevice.Open(path, minimumBytes: sizeBytes);
        var lane = device.OpenLane("template", threads: 1);
        var step = Math.Max(StepBytes / chunkBytes, 1) * chunkBytes;
        using var memory = AlignedBufferPool.Shared.Rent((int)step);
        foreach (var run in own.Where(run => run.Kind == RunKind.Zero))
        {
            for (var at = run.Start; at < run.Start + run.Length; at += step)
            {
                stop.ThrowIfCancellationRequested();
                var piece = memory.Memory[..(int)Math.Min(step, run.Start + run.Length - at)];
                await lane.ReadAsync(at, piece);
                // Zeros are what a volume reads without a template, too.
                foreach (var (offset, data) in ZeroRuns.Data(piece, at, (int)chunkBytes))
                {
                    await lane.WriteAsync(offset, data);
                }
                progress.Report((double)(at + piece.Length) / sizeBytes);
            }
        }
        await lane.FlushAsync();
    }
}

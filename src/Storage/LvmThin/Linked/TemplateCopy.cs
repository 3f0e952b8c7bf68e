using OvirtSpm.Linux;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Storage.LvmThin.Linked;

/// <summary>Copies a template's data into a linked volume, by reading each unallocated chunk and writing it back.</summary>
static class TemplateCopy
{
    const int StepBytes = 4 << 20;

    /// <param name="path">The linked volume's device, through which the template is visible.</param>
    /// <param name="own">The volume's own allocation. Only its unallocated runs are copied.</param>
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
                // Skip zero chunks, which read the same without the template.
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

namespace OvirtSpm.VolumeOps.Images;

/// <summary>Fills an empty overlay on a template with another disk's changes to that template.</summary>
static class ChangeCopy
{
    /// <param name="chain">The other disk's layers, from its top to the template.</param>
    /// <param name="grow">Null if the target needs no further extents.</param>
    public static async Task RunAsync(
        IImageTool tool, ImageLayer target, List<ImageLayer> chain, GrowLayer? grow, Func<bool> mayWrite, IProgress<double> progress,
        CancellationToken stop)
    {
        var count = chain.Count - 1;
        // A pull keeps what the target has already, so the newest layer comes first.
        for (var depth = 0; depth < count; depth++)
        {
            stop.ThrowIfCancellationRequested();
            await tool.PullAsync([target, .. chain[depth..]], GrowAsync, mayWrite, new Part(progress, depth, count, stop));
        }

        async Task<IReadOnlyList<SegmentReply>> GrowAsync(long bytes)
        {
            target = grow is null ? target : target with { Segments = await grow(bytes) };
            return target.Segments;
        }
    }

    /// <summary>A pull takes no token, so its reports of progress end it.</summary>
    sealed class Part(IProgress<double> whole, int index, int count, CancellationToken stop) : IProgress<double>
    {
        public void Report(double value)
        {
            stop.ThrowIfCancellationRequested();
            whole.Report((index + value) / count);
        }
    }
}

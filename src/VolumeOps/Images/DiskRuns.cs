namespace OvirtSpm.VolumeOps.Images;

/// <summary>Operations on runs that are in ascending order.</summary>
static class DiskRuns
{
    /// <summary>Joins adjacent runs of the same kind.</summary>
    public static IEnumerable<DiskRun> Merge(IEnumerable<DiskRun> runs)
    {
        var open = default(DiskRun);
        foreach (var run in runs.Where(run => run.Length > 0))
        {
            if ((open.End, open.Zero, open.Same) == (run.Start, run.Zero, run.Same))
            {
                open = open with { Length = open.Length + run.Length };
                continue;
            }
            if (open.Length > 0)
            {
                yield return open;
            }
            open = run;
        }
        if (open.Length > 0)
        {
            yield return open;
        }
    }

    /// <summary>Maps a whole sparse file, given its data ranges. They are widened to the largest sector size, for direct I/O.</summary>
    public static List<DiskRun> Around(IEnumerable<(long OffsetBytes, long LengthBytes)> data, long sizeBytes)
    {
        const int Sector = 4096;
        var (runs, at) = (new List<DiskRun>(), 0L);
        foreach (var (offset, length) in data)
        {
            var start = Math.Clamp(offset / Sector * Sector, at, sizeBytes);
            var end = Math.Clamp(CowSizes.RoundUp(offset + length, Sector), start, sizeBytes);
            runs.AddRange([new(at, start - at, Zero: true), new(start, end - start, Zero: false)]);
            at = end;
        }
        return [.. Merge(runs.Append(new(at, sizeBytes - at, Zero: true)))];
    }
}

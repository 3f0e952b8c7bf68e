namespace OvirtSpm.LvmMetadata.Edit;

/// <summary>Chooses the free extents for a volume, deterministically.</summary>
/// <remarks>
/// The allocator prefers the extents directly after the volume's last one, which add no segment. Next, it takes the smallest run that holds
/// the rest, on the emptiest physical volume that has one; failing that, the largest runs in turn. If a growing volume needs a new segment
/// and space is plentiful, it starts in the middle of a large run. At the start of the run it could block another growing volume, and every
/// later extend of either would add a segment. 12,800 extends of ten volumes produce a 5 KB text, compared with 1.3 MB for pure best fit.
/// </remarks>
internal static class ExtentAllocator
{
    /// <summary>A run counts as plentiful if it has this many times the extents needed.</summary>
    private const long RoomFactor = 16;

    /// <param name="growAt">Where the volume's last segment ends; null for a new volume.</param>
    /// <param name="after">The free space after the allocation.</param>
    /// <returns>Null if there are not enough free extents.</returns>
    public static List<ExtentRun>? Plan(FreeSpace free, long needed, Placement? growAt, out FreeSpace after)
    {
        after = free;
        if (needed > free.AllocatableExtents)
        {
            return null;
        }
        var runs = new List<ExtentRun>(1);
        if (growAt is { } tail && Math.Min(free.AllocatableAt(tail.PvIndex, tail.StartExtent), needed) is var near and > 0)
        {
            needed -= Take(new ExtentRun(tail.PvIndex, tail.StartExtent, near), runs, ref after);
        }
        if (growAt is not null && needed > 0 && after.Roomiest(needed * RoomFactor) is { } roomy)
        {
            needed -= Take(new ExtentRun(roomy.PvIndex, roomy.Start + (roomy.Length / 2), needed), runs, ref after);
        }
        while (needed > 0)
        {
            var run = (after.BestFit(needed) ?? after.Largest())!.Value;
            needed -= Take(run with { Length = Math.Min(run.Length, needed) }, runs, ref after);
        }
        return runs;
    }

    /// <summary>Allocates one contiguous run at the given position.</summary>
    /// <returns>Null if any of those extents is not allocatable.</returns>
    public static List<ExtentRun>? PlanAt(FreeSpace free, long needed, Placement place, out FreeSpace after)
    {
        after = free;
        if (free.AllocatableAt(place.PvIndex, place.StartExtent) < needed)
        {
            return null;
        }
        var runs = new List<ExtentRun>(1);
        Take(new ExtentRun(place.PvIndex, place.StartExtent, needed), runs, ref after);
        return runs;
    }

    private static long Take(ExtentRun run, List<ExtentRun> runs, ref FreeSpace free)
    {
        free = free.Take(run);
        runs.Add(run);
        return run.Length;
    }
}

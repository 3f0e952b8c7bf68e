namespace OvirtSpm.LvmMetadata.Edit;

/// <summary>Chooses the free extents for a volume, deterministically.</summary>
/// <remarks>
/// A new volume gets the smallest run that holds it, on the emptiest physical volume that has one; failing that, the largest runs in turn.
/// A growing volume prefers the extents directly after its last one, which add no segment. Otherwise it gets the run with the most room to
/// grow further. If another volume ends directly before a run, the two share it: at the run's start, each would block the other with every
/// extend. Small runs are left to merge with their neighbors. Volumes that grew in them would interleave, and their deletion would free
/// only small runs again, until nearly every extent is a segment.
/// </remarks>
internal static class ExtentAllocator
{
    /// <param name="growAt">Where the volume's last segment ends; null for a new volume.</param>
    /// <param name="isVolumeEnd">Whether the last segment of any volume ends at a place.</param>
    /// <param name="after">The free space after the allocation.</param>
    /// <returns>Null if there are not enough free extents.</returns>
    public static List<ExtentRun>? Plan(
        FreeSpace free, long needed, Placement? growAt, Func<Placement, bool> isVolumeEnd, out FreeSpace after)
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
        while (needed > 0)
        {
            var run = growAt is null ? (after.BestFit(needed) ?? after.Largest())!.Value : Roomiest(after, needed, isVolumeEnd);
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

    /// <summary>The longest part of a run that a growing volume may have to itself.</summary>
    private static ExtentRun Roomiest(FreeSpace free, long needed, Func<Placement, bool> isVolumeEnd)
    {
        var longest = free.Largest()!.Value.Length;
        ExtentRun best = default;
        // The emptiest physical volume is passed over if its runs are much shorter than another's.
        foreach (var run in free.LongestFirst(Math.Clamp(needed, (longest + 1) / 2, longest)))
        {
            if (run.Length <= best.Length)
            {
                break;
            }
            var isShared = isVolumeEnd(new Placement(run.PvIndex, run.Start));
            var room = isShared ? Math.Clamp(needed, (run.Length + 1) / 2, run.Length) : run.Length;
            if (room > best.Length)
            {
                best = new ExtentRun(run.PvIndex, run.End - room, room);
            }
        }
        return best;
    }

    private static long Take(ExtentRun run, List<ExtentRun> runs, ref FreeSpace free)
    {
        free = free.Take(run);
        runs.Add(run);
        return run.Length;
    }
}

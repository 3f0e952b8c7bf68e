using OvirtSpm.LvmMetadata.Edit;
using OvirtSpm.LvmMetadata.Model;

namespace LvmMetadata.Tests.Support;

/// <summary>How the disks of an <see cref="AgeingPool"/> live.</summary>
public enum Workload
{
    /// <summary>Disks grow by single extents, at very different rates. Random ones are replaced.</summary>
    Uneven,

    /// <summary>Disks grow by single extents in turn, and the oldest is replaced.</summary>
    Even,

    /// <summary>Like <see cref="Uneven"/>, in steps of up to eight extents.</summary>
    Chunks,

    /// <summary>Like <see cref="Uneven"/>, but disks get snapshots, whose volumes never grow again.</summary>
    Snapshots,

    /// <summary>Like <see cref="Uneven"/>, but every fourth new disk is preallocated.</summary>
    Preallocated,

    /// <summary>Like <see cref="Uneven"/>, in a pool that starts with one segment per extent.</summary>
    Fragmented,

    /// <summary>Like <see cref="Uneven"/>, on three devices of different sizes.</summary>
    Devices,
}

/// <summary>Drives the allocator through the life of a pool that stays equally full. It keeps no text, so it is fast.</summary>
internal sealed class AgeingPool
{
    private readonly (Workload Workload, long Extents, double Level) plan;
    private readonly Random random;
    private readonly HashSet<Placement> ends = [];

    /// <summary>The volumes of each disk, with the one that grows last.</summary>
    private readonly List<List<ExtentRun>>[] disks;
    private readonly double[] summedRates;
    private FreeSpace free;
    private long used, allocated, segments, extends, replacements;

    public AgeingPool(Workload workload, long extents, int diskCount, double level, int seed)
    {
        (plan, random) = ((workload, extents, level), new Random(seed));
        free = FreeSpace.From([], new List<UsedExtents>(), out _)!;
        long[] devices = workload == Workload.Devices ? [extents / 2, extents / 3, extents / 6] : [extents];
        Array.ForEach(devices, size => free = free.WithPhysicalVolume(size));
        disks = [.. Enumerable.Range(0, diskCount).Select(_ => new List<List<ExtentRun>> { new() })];
        var sum = 0.0;
        summedRates = [.. disks.Select(_ => sum += Math.Exp(NextNormal()))];
        Array.ForEach(disks, disk => Grow(disk[0], 1));
        for (long at = used; workload == Workload.Fragmented && at < extents * level; at++)
        {
            free = free.Take(new ExtentRun(0, at, 1));
            Append(disks[at % diskCount][0], new ExtentRun(0, at, 1));
        }
    }

    /// <summary>Allocates this many times the capacity.</summary>
    /// <returns>The most segments per allocated extent that the pool had in the second half of that time.</returns>
    public double Age(int turnovers)
    {
        var worst = 0.0;
        while (allocated < turnovers * plan.Extents)
        {
            var disk = NextDisk();
            // A large pool gets about a thousand snapshots, because a domain has fewer than 2,000 volumes.
            if (plan.Workload == Workload.Snapshots && random.Next((int)Math.Max(50, plan.Extents / 1000)) == 0)
            {
                disk.Add([]);
            }
            Grow(disk[^1], plan.Workload == Workload.Chunks ? random.Next(1, 9) : 1);
            while (used > plan.Extents * plan.Level)
            {
                worst = allocated < turnovers * plan.Extents / 2 ? 0 : Math.Max(worst, (double)segments / used);
                Replace(disks[plan.Workload == Workload.Even ? replacements++ % disks.Length : random.Next(disks.Length)]);
            }
        }
        return worst;
    }

    private static Placement EndOf(List<ExtentRun> volume) => new(volume[^1].PvIndex, volume[^1].End);

    private double NextNormal() => Math.Sqrt(-2 * Math.Log(1 - random.NextDouble())) * Math.Cos(2 * Math.PI * random.NextDouble());

    private List<List<ExtentRun>> NextDisk()
    {
        if (plan.Workload == Workload.Even)
        {
            return disks[extends++ % disks.Length];
        }
        var found = Array.BinarySearch(summedRates, random.NextDouble() * summedRates[^1]);
        return disks[found < 0 ? ~found : found];
    }

    private void Replace(List<List<ExtentRun>> disk)
    {
        foreach (var volume in disk)
        {
            ends.Remove(EndOf(volume));
            volume.ForEach(run => free = free.Release(run));
            (used, segments) = (used - volume.Sum(run => run.Length), segments - volume.Count);
        }
        disk.Clear();
        disk.Add([]);
        var isPreallocated = plan.Workload == Workload.Preallocated && random.Next(4) == 0;
        var mostExtents = Math.Min(free.AllocatableExtents / 2, plan.Extents / disks.Length);
        Grow(disk[0], isPreallocated ? 1 + random.NextInt64(mostExtents) : 1);
    }

    private void Grow(List<ExtentRun> volume, long extents)
    {
        var runs = ExtentAllocator.Plan(free, extents, volume is [] ? null : EndOf(volume), ends.Contains, out free)!;
        runs.ForEach(run => Append(volume, run));
    }

    private void Append(List<ExtentRun> volume, ExtentRun run)
    {
        Placement? end = volume is [] ? null : EndOf(volume);
        if (end == new Placement(run.PvIndex, run.Start))
        {
            volume[^1] = volume[^1] with { Length = volume[^1].Length + run.Length };
        }
        else
        {
            volume.Add(run);
            segments++;
        }
        if (end is { } former)
        {
            ends.Remove(former);
        }
        ends.Add(EndOf(volume));
        (used, allocated) = (used + run.Length, allocated + run.Length);
    }
}

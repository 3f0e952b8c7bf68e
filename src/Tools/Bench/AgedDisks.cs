using OvirtSpm.LvmMetadata.Edit;
using OvirtSpm.LvmMetadata.Model;
using OvirtSpm.VolumeOps;

namespace OvirtSpm.Tools.Bench;

/// <summary>Gives disks the extents that years of use would.</summary>
static class AgedDisks
{
    public const int Turnovers = 20;
    public const double Level = 0.8;

    /// <summary>Deals out extents in turn, so that each is a segment of its own, as in a pool that an earlier release has aged.</summary>
    public static void Interleave(VolumeGroupDraft draft, IReadOnlyList<VolumeSpec> disks, int segments)
    {
        var start = draft.FreeRunsFrom(0, 0).MaxBy(run => run.Length).Start;
        foreach (var (number, disk) in disks.Index())
        {
            List<ExtentRun> runs = [];
            for (var extent = number; extent < segments; extent += disks.Count)
            {
                runs.Add(new ExtentRun(0, start + extent, 1));
            }
            OfflineVolumes.Require(draft.Give(disk.Name, draft.Find(disk.Name)!.Uuid, runs, [], default, ""));
        }
    }

    /// <summary>
    /// Grows the disks by single extents at very different rates, and replaces a random one whenever they fill more than
    /// <see cref="Level"/> of the space that was free. It stops once <see cref="Turnovers"/> times that space has been allocated.
    /// </summary>
    /// <returns>The segments per extent of these disks at the end.</returns>
    public static double Age(OfflineVolumes pool, IReadOnlyList<VolumeSpec> disks, CancellationToken stop)
    {
        var (draft, random, capacity) = (pool.Draft, new Random(1), pool.Draft.FreeExtents);
        var names = disks.Select(disk => disk.Name).ToArray();
        var sum = 0.0;
        var summedRates = Array.ConvertAll(names, _ => sum += Math.Exp(NextNormal(random)));
        for (var allocated = 0L; allocated < Turnovers * capacity; allocated++)
        {
            var found = Array.BinarySearch(summedRates, random.NextDouble() * sum);
            var name = names[found < 0 ? ~found : found];
            OfflineVolumes.Require(draft.Extend(name, draft.Find(name)!.ExtentCount + 1));
            while (draft.FreeExtents < (1 - Level) * capacity)
            {
                stop.ThrowIfCancellationRequested();
                pool.Replace(disks[random.Next(disks.Count)]);
            }
        }
        var aged = Array.ConvertAll(names, name => draft.Find(name)!);
        return (double)aged.Sum(volume => volume.Segments.Length) / aged.Sum(volume => volume.ExtentCount);
    }

    static double NextNormal(Random random) =>
        Math.Sqrt(-2 * Math.Log(1 - random.NextDouble())) * Math.Cos(2 * Math.PI * random.NextDouble());
}

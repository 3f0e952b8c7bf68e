namespace OvirtSpm.Workflows.Backups;

/// <summary>Orders a disk's backups by the predecessors that each one records, because clocks can be wrong.</summary>
/// <remarks>The date decides only between unrelated backups, such as those moved in from another directory.</remarks>
static class BackupOrder
{
    /// <summary>How many predecessors a manifest lists. It needs more than one, because pruning removes some.</summary>
    public const int Recorded = 64;

    public static List<StoredBackup> NewestFirst(IEnumerable<StoredBackup> backups)
    {
        var byDate = backups.OrderByDescending(one => (one.Manifest.Taken, one.IsAutomatic)).ToList();
        var byId = byDate.Index().ToLookup(one => one.Item.Manifest.Id, one => one.Index);
        // Earlier releases record only a number and a base.
        var predecessors = byDate.ConvertAll(one => (one.Manifest.After?.SelectMany(id => byId[id])
                ?? Enumerable.Range(0, byDate.Count).Where(other => byDate[other].Manifest.Number < one.Manifest.Number))
            .Concat(byId[one.Manifest.Base ?? ""]).ToList());
        var successors = new int[byDate.Count];
        predecessors.ForEach(some => some.ForEach(index => successors[index]++));
        var (left, ordered) = (Enumerable.Range(0, byDate.Count).ToList(), new List<StoredBackup>());
        while (left.Count > 0)
        {
            var next = left.MinBy(index => successors[index]);
            left.Remove(next);
            ordered.Add(byDate[next]);
            predecessors[next].ForEach(index => successors[index]--);
        }
        return ordered;
    }

    /// <summary>
    /// Whether a backup has a later date than one that ranks above it only by sequence number, as those of earlier releases do. Future
    /// dates are ignored.
    /// </summary>
    public static bool MayBeNewer(StoredBackup backup, StoredBackup than, DateTimeOffset now) =>
        than.Manifest.After is null && backup.Manifest.Taken > than.Manifest.Taken && backup.Manifest.Taken <= now;
}

namespace OvirtSpm.Workflows.Backups;

/// <summary>What the next automatic backup of a disk can be based on.</summary>
/// <param name="Chain">The newest backup and its bases, to compare a stopped disk with; empty if a full backup is due.</param>
/// <param name="Checkpoint">The newest backup in that chain for which QEMU may have a dirty bitmap.</param>
/// <param name="WhyFull">The reason to give if the backup turns out to be a full one.</param>
sealed record BackupPlan(long Number, IReadOnlyList<StoredBackup> Chain, StoredBackup? Checkpoint, string WhyFull, bool IsDamaged = false)
{
    /// <param name="verifies">Compares the chain with its checksums before an increment is based on it.</param>
    public static async Task<BackupPlan> ForAsync(
        VolumeReply disk, BackupCatalog catalog, int fullEvery, bool verifies, CancellationToken stop)
    {
        if (catalog.SeriesOf(catalog.DiskOf(disk)) is not [var newest, ..] series)
        {
            return new(1, [], null, "first backup of this disk");
        }
        var (number, chain) = (series.Max(one => one.Manifest.Number!.Value) + 1, catalog.ChainOf(newest));
        if (catalog.ProblemOf(newest) is { } problem)
        {
            return new(number, [], null, problem, IsDamaged: true);
        }
        if (Math.Max(chain.Count, series.IndexOf(chain[0]) + 1) >= fullEvery)
        {
            return new(number, [], null, $"the chain has reached --full-every {fullEvery}");
        }
        if (verifies && await catalog.VerifyAsync(newest, stop) is { } damage)
        {
            return new(number, [], null, damage, IsDamaged: true);
        }
        var checkpoint = chain.FindLast(one => one.HasCheckpoint);
        return new(number, chain, checkpoint, checkpoint is null ? "the guest was not running at the earlier backups"
            : $"the disk has lost checkpoint '{checkpoint.Manifest.Checkpoint}', "
                + "for example through a killed QEMU, a revert or a compaction");
    }
}

namespace OvirtSpm.Guests.Backups;

/// <summary>What the next automatic backup of a disk can be based on.</summary>
/// <param name="Chain">The newest backup and its bases, to compare a stopped disk with; empty if a full backup is due.</param>
/// <param name="Checkpoint">The newest backup in that chain for which QEMU may have a dirty bitmap.</param>
/// <param name="WhyFull">The reason to give if the backup turns out to be a full one.</param>
sealed record BackupPlan(long Number, IReadOnlyList<StoredBackup> Chain, StoredBackup? Checkpoint, string WhyFull, bool IsDamaged = false)
{
    public static BackupPlan For(BackedUpDisk disk, BackupCatalog catalog, int fullEvery)
    {
        if (catalog.SeriesOf(disk) is not [var newest, ..] series)
        {
            return new(1, [], null, "first backup of this disk");
        }
        var (number, chain) = (newest.Manifest.Number!.Value + 1, catalog.ChainOf(newest));
        if (catalog.ProblemOf(newest) is { } problem)
        {
            return new(number, [], null, problem, IsDamaged: true);
        }
        if (series.Count(one => one.Manifest.Number >= chain[0].Manifest.Number) >= fullEvery)
        {
            return new(number, [], null, $"the chain has reached --full-every {fullEvery}");
        }
        var checkpoint = chain.FindLast(one => one.HasCheckpoint);
        return new(number, chain, checkpoint, checkpoint is null ? "the guest was not running at the earlier backups"
            : $"the disk has lost checkpoint '{checkpoint.Manifest.Checkpoint}', for example because QEMU was killed");
    }
}

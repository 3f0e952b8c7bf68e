namespace OvirtSpm.Workflows.Backups;

/// <summary>Deletes a disk's oldest chains of automatic backups, once enough newer backups have been verified.</summary>
static class BackupPruning
{
    /// <returns>The deleted backups, and the first damage found in the kept ones.</returns>
    public static async Task<(List<StoredBackup> Deleted, string? Damage)> RunAsync(
        BackupCatalog catalog, BackedUpDisk disk, int keep, CancellationToken stop, bool dryRun = false)
    {
        var series = catalog.SeriesOf(disk);
        var others = catalog.All.Except(series).ToList();
        List<StoredBackup> Unneeded(IEnumerable<StoredBackup> kept)
        {
            var doubtful = series.Where(one => kept.Any(newer => BackupOrder.MayBeNewer(one, newer)));
            var roots = kept.Concat(others).Concat(doubtful).Select(one => catalog.ChainOf(one)[0]).ToHashSet();
            return series.FindAll(one => !roots.Contains(catalog.ChainOf(one)[0]));
        }

        // Most nights there is nothing to delete, so nothing is read.
        if (Unneeded(series.Take(keep)) is [])
        {
            return ([], null);
        }
        var (count, damage) = (0, (string?)null);
        for (var good = 0; good < keep && count < series.Count; count++)
        {
            var problem = await catalog.VerifyAsync(series[count], stop);
            (good, damage) = (good + (problem is null ? 1 : 0), damage ?? problem);
        }
        var unneeded = Unneeded(series.Take(count));
        // Delete the newest first, and each manifest after its data, so that the next run can complete an interrupted one.
        foreach (var backup in dryRun ? [] : unneeded)
        {
            GuestArchives.PruneWith(backup);
            File.Delete(backup.File);
            File.Delete(BackupManifest.PathOf(backup.File));
            RemoveIfEmpty(backup.Folder);
        }
        return (unneeded, damage);
    }

    public static void RemoveIfEmpty(string folder)
    {
        try
        {
            // Skip a symlink: deleting it would succeed even if its target is not empty.
            if (new DirectoryInfo(folder).LinkTarget is null)
            {
                Directory.Delete(folder);
            }
        }
        catch (IOException)
        {
            // The folder still holds other disks' backups or the user's files, or is already gone.
        }
    }
}

namespace OvirtSpm.Workflows.Backups;

/// <summary>Deletes a disk's oldest chains of automatic backups, once enough newer backups and archives have been verified.</summary>
/// <remarks>The caller holds the disk's lock.</remarks>
sealed class BackupPruning(WorkflowContext context, int keep, bool isDryRun = false)
{
    /// <param name="catalog">Has at least the backups of the disk's image.</param>
    /// <returns>The deleted backups, the newest first, and the first damage found in the kept ones.</returns>
    public async Task<(List<StoredBackup> Deleted, string? Damage)> RunAsync(BackupCatalog catalog, BackedUpDisk disk)
    {
        var now = context.Clock.GetUtcNow();
        HashSet<string> damaged = [];
        // Most nights there is nothing to delete, so nothing is read.
        if (RetentionPlan.For(catalog, disk, [], keep, damaged, now).Unneeded is [])
        {
            return ([], null);
        }
        var archives = ArchivesOfUsers(catalog, disk);
        catalog = catalog.Reread([disk.Image, .. archives.SelectMany(archive => archive.Disks).Select(one => one.Image).Distinct()]);
        string? firstDamage = null;
        while (true)
        {
            var plan = RetentionPlan.For(catalog, disk, archives, keep, damaged, now);
            if (plan.Unneeded is [])
            {
                return ([], firstDamage);
            }
            if (await FindDamageAsync(plan, catalog) is var (file, problem))
            {
                damaged.Add(file);
                firstDamage ??= problem;
                continue;
            }
            if (!isDryRun)
            {
                Delete(plan, catalog);
            }
            return (plan.Unneeded, firstDamage);
        }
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

    static List<StoredArchive> ArchivesOfUsers(BackupCatalog catalog, BackedUpDisk disk)
    {
        var all = ArchiveFolder.In(catalog);
        var users = all.Where(archive => archive.Disks.Any(one => one.Image == disk.Image)).Select(archive => archive.Uuid).ToHashSet();
        return all.FindAll(archive => users.Contains(archive.Uuid));
    }

    /// <summary>A damaged archive names no backups, so it goes with the last one in its folder.</summary>
    static void DeleteDamagedArchives(StoredBackup backup, BackupCatalog catalog)
    {
        var damaged = catalog.ArchiveFiles.FindAll(file => Path.GetDirectoryName(file) == backup.Folder && catalog.IndexOf(file) is null);
        if (damaged is not [] && BackupManifest.FilesIn(backup.Folder, "*.qcow2").All(other => other == backup.File))
        {
            damaged.ForEach(File.Delete);
        }
    }

    void Delete(RetentionPlan plan, BackupCatalog catalog)
    {
        // H14: the archives go first, so that an interruption leaves none without its chains.
        foreach (var archive in plan.UnneededArchives)
        {
            File.Delete(archive.File);
            catalog.NoteChange(archive.Folder);
        }
        // Delete the newest first, and each manifest after its data, so that the next run can complete an interrupted one.
        foreach (var backup in plan.Unneeded)
        {
            context.Stop.ThrowIfCancellationRequested();
            DeleteDamagedArchives(backup, catalog);
            File.Delete(backup.File);
            File.Delete(BackupManifest.PathOf(backup.File));
            catalog.NoteChange(backup.Folder);
            RemoveIfEmpty(backup.Folder);
        }
    }

    async Task<(string File, string Problem)?> FindDamageAsync(RetentionPlan plan, BackupCatalog catalog)
    {
        foreach (var backup in plan.CountedBackups)
        {
            if (await catalog.VerifyAsync(backup, context.Stop) is { } problem)
            {
                return (backup.File, problem);
            }
        }
        foreach (var archive in plan.CountedArchives)
        {
            var inspected = await BackupInspection.InspectAsync(catalog, archive.File, readsData: true, context.Stop);
            inspected.Losses.ForEach(context.Warn);
            if (inspected.Problem is { } problem)
            {
                return (archive.File, $"guest '{archive.Name}' at checkpoint '{archive.Checkpoint}': {problem.TrimEnd('.')}");
            }
        }
        return null;
    }
}

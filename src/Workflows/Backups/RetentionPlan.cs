namespace OvirtSpm.Workflows.Backups;

/// <summary>Why a chain of automatic backups stays.</summary>
enum KeepReason
{
    /// <summary>It has one of the disk's newest backups.</summary>
    Recent,

    /// <summary>It has one of the newest backups from one domain. A copy in another pool can have the disk's id.</summary>
    RecentOfDomain,

    /// <summary>A manual backup or one in a renamed folder is based on it, or one that cannot be read may be.</summary>
    BaseOfManual,

    /// <summary>Only the numbers of an earlier release rank it as older, and its date contradicts them.</summary>
    MayBeNewer,

    /// <summary>One of its folders is a link.</summary>
    Linked,

    ManualArchive,
    RecentArchive,

    /// <summary>Another disk of the guest has not been saved since, so the newer archives mix two times.</summary>
    LastWholeArchive,
}

/// <summary>Which of a disk's automatic backups can be deleted, provided that those that the plan counts on are intact.</summary>
/// <param name="Kept">The backups that stay.</param>
/// <param name="Unneeded">The newest first.</param>
/// <param name="UnneededArchives">The archives that refer to those.</param>
sealed record RetentionPlan(
    Dictionary<StoredBackup, KeepReason> Kept, List<StoredBackup> Unneeded, List<StoredArchive> UnneededArchives,
    List<StoredBackup> CountedBackups, List<StoredArchive> CountedArchives)
{
    /// <param name="archives">All archives of the guests that have had the disk.</param>
    /// <param name="damaged">The files of the backups and archives that cannot be restored. They do not count towards the number.</param>
    public static RetentionPlan For(
        BackupCatalog catalog, BackedUpDisk disk, IReadOnlyList<StoredArchive> archives, int keep, IReadOnlySet<string> damaged,
        DateTimeOffset now)
    {
        var series = catalog.SeriesOf(disk);
        Dictionary<StoredBackup, KeepReason> roots = [];
        void Spare(IEnumerable<StoredBackup> backups, KeepReason reason)
        {
            foreach (var backup in backups)
            {
                roots.TryAdd(catalog.ChainOf(backup)[0], reason);
            }
        }

        var counted = series.Where(backup => !damaged.Contains(backup.File)).Take(keep).ToList();
        var recent = counted.Count < keep ? series : series[..(series.IndexOf(counted[^1]) + 1)];
        Spare(recent, KeepReason.Recent);
        var ofDomains = series.Where(one => one.Manifest.Domain is not null && !damaged.Contains(one.File))
            .GroupBy(one => one.Manifest.Domain).Where(ofDomain => now - ofDomain.First().Manifest.Taken < BackupOrigins.DomainTurn)
            .SelectMany(ofDomain => ofDomain.Take(keep)).ToList();
        Spare(ofDomains, KeepReason.RecentOfDomain);
        Spare(catalog.All.Except(series), KeepReason.BaseOfManual);
        Spare(series.Where(catalog.MayBeBaseOfUnreadable), KeepReason.BaseOfManual);
        Spare(series.Where(one => recent.Exists(newer => BackupOrder.MayBeNewer(one, newer, now))), KeepReason.MayBeNewer);
        Spare(series.Where(one => one.IsInLinkedFolder), KeepReason.Linked);

        // H14: a guest's archive may refer to older backups than the disk's own newest ones.
        var automatic = archives.Where(archive => archive.IsAutomatic(catalog)).ToList();
        var countedArchives = automatic.Where(archive => !damaged.Contains(archive.File)).GroupBy(archive => archive.Uuid)
            .SelectMany(ofGuest => ArchiveFolder.NewestFirst(ofGuest, catalog).Take(keep)).ToList();
        Spare(archives.Except(automatic).SelectMany(archive => archive.BackupsIn(catalog)), KeepReason.ManualArchive);
        Spare(countedArchives.SelectMany(archive => archive.BackupsIn(catalog)), KeepReason.RecentArchive);
        var used = countedArchives.SelectMany(archive => archive.BackupsIn(catalog), (archive, backup) => (archive.Uuid, backup.Folder));
        var whole = automatic.IntersectBy(used, archive => (archive.Uuid, archive.Folder));
        Spare(whole.SelectMany(archive => archive.BackupsIn(catalog)), KeepReason.LastWholeArchive);

        var unneeded = series.FindAll(backup => !roots.ContainsKey(catalog.ChainOf(backup)[0]));
        var kept = series.Except(unneeded).ToDictionary(backup => backup, backup => roots[catalog.ChainOf(backup)[0]]);
        var unneededArchives = automatic.FindAll(archive => archive.BackupsIn(catalog).Exists(unneeded.Contains));
        return new(kept, unneeded, unneededArchives, [.. counted.Union(ofDomains)], countedArchives);
    }
}

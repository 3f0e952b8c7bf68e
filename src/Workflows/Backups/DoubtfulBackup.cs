using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Definitions;

namespace OvirtSpm.Workflows.Backups;

/// <summary>A backup of the same image as a disk in a guest's archive, but with another name: the renamed disk's, or a branch's.</summary>
/// <remarks>
/// Version 1.1.0 recorded no disk ids. Its archive lists a backup with the name in the definition, however old, or else any of the image.
/// </remarks>
/// <param name="listed">The backup that the archive lists.</param>
/// <param name="backup">That one, or a newer one that the archive has passed over.</param>
sealed class DoubtfulBackup(BackupCatalog catalog, StoredArchive archive, DomainDisk disk, StoredBackup listed, StoredBackup backup)
{
    public string Warning => IsListed
        ? $"{Mismatch}. Unless the disk was renamed, that is the content of another disk, so use another backup"
        : $"{Subject} from checkpoint '{listed.Manifest.Checkpoint}'. If it was renamed to '{Alias}', that content is outdated, and "
            + $"'spm backup restore {Shell.Word(catalog.Location)} --disk {Shell.Word(Alias ?? backup.Manifest.Image)} "
            + $"--checkpoint {Shell.Word(backup.Manifest.Checkpoint)}' restores the newer one as a separate disk";

    bool IsListed => listed == backup;

    string? Alias => backup.Manifest.Alias;

    string Subject => $"{disk.Target} of guest '{archive.Name}' is the disk '{PortableXml.AliasOf(disk)}'";

    string Mismatch => $"{Subject}, but this archive has the backup of '{Alias}' for it";

    public static List<DoubtfulBackup> In(StoredArchive archive, DomainXml definition, BackupCatalog catalog) =>
    [
        .. from entry in archive.Disks
           join disk in definition.Disks on entry.Target equals disk.Target
           let listed = archive.BackupOf(entry, catalog)
           where listed is not null
           let isOwn = !MayBeOfOtherDisk(listed.Manifest, disk) || !PortableXml.IsBranchWithoutId(disk)
               && catalog.Of(listed.Disk).Exists(other => IsSameName(other.Manifest.Alias, disk))
           let backup = isOwn ? PassedOver(listed, archive, catalog) : listed
           where backup is not null
           select new DoubtfulBackup(catalog, archive, disk, listed, backup),
    ];

    public static bool MayBeOfOtherDisk(BackupManifest backup, DomainDisk disk)
    {
        // A read-only source may be a snapshot, which a definition does not name by its disk's id.
        var isProven = !PortableXml.IsBranchWithoutId(disk) && backup.Disk == $"{PortableXml.IdOf(disk)}"
            || disk.ReadOnly && backup.Snapshot == true;
        return !isProven && !IsSameName(backup.Alias, disk);
    }

    /// <summary>Decides which backup a restore uses for the disk.</summary>
    /// <param name="isChosen">The user has named the checkpoint. If the pool shows nothing, the archive then counts as it is.</param>
    /// <exception cref="Refusal">The guest would get another disk's content or outdated content, or might.</exception>
    public StoredArchive Resolve(StoredArchive usable, IReadOnlyList<RestoreTarget> domains, bool isChosen, Action<string> warn)
    {
        var manifest = backup.Manifest;
        switch (IsOfSameDisk(domains))
        {
            case true:
                warn($"{Subject}, which the pool has as '{Alias}', so it gets that disk's backup from checkpoint '{manifest.Checkpoint}'");
                var own = new ArchivedDisk(disk.Target, manifest.Image, manifest.Id, manifest.Checkpoint, Path.GetFileName(backup.File));
                return usable with { Disks = [.. usable.Disks.Select(entry => entry.Target == own.Target ? own : entry)] };
            case false when !IsListed:
                return usable;
            case false when disk.ReadOnly:
                warn($"{Mismatch}, which is another disk and is not restored");
                return usable with { Disks = [.. usable.Disks.Where(entry => entry.Target != disk.Target)] };
            case false:
                throw Refusal.Conflict($"{Mismatch}, which is another disk. Nothing was restored. Select another backup with "
                    + "--checkpoint, or restore single disks with 'spm backup restore'.");
            case null when isChosen:
                warn(Warning);
                return usable;
            default:
                throw Refusal.Conflict($"{Warning}. Nothing was restored. To restore the archive as it is, add "
                    + $"'--checkpoint {Shell.Word(archive.Checkpoint)}'.");
        }
    }

    static bool IsSameName(string? alias, DomainDisk disk) => PlainText.Xml(alias ?? "") == (PortableXml.AliasOf(disk) ?? "");

    /// <summary>A disk that was renamed and snapshotted between two backups begins a second series, and the first one ends.</summary>
    static StoredBackup? PassedOver(StoredBackup listed, StoredArchive archive, BackupCatalog catalog)
    {
        if (listed.Folder == archive.Folder)
        {
            return null;
        }
        var (written, own) = (catalog.LastTakenIn(archive.Folder), archive.BackupsIn(catalog));
        var laterSeries = catalog.All.Where(one => one.Manifest.Image == listed.Manifest.Image).GroupBy(one => one.Disk)
            .Where(series => series.All(one => one.Manifest.Taken > listed.Manifest.Taken && !own.Contains(one)));
        return laterSeries.SelectMany(series => series)
            .Where(one => one.Manifest.Disk is null && one.Manifest.Taken <= written)
            .Where(one => one.Manifest.Alias?.Contains('@', StringComparison.Ordinal) != true).MaxBy(one => one.Manifest.Taken);
    }

    /// <returns>Null unless the pool still has the volume that was backed up.</returns>
    bool? IsOfSameDisk(IReadOnlyList<RestoreTarget> domains)
    {
        var manifest = backup.Manifest;
        var image = domains.SelectMany(domain => domain.Volumes).Where(one => one.Image == manifest.Image && one.Disk is not null).ToList();
        var defined = image.Where(VolumePart.IsTop).FirstOrDefault(top =>
            PortableXml.IsBranchWithoutId(disk) ? IsSameName(top.Alias, disk) : top.Disk == $"{PortableXml.IdOf(disk)}");
        if (defined is null || image.Find(volume => volume.Volume == manifest.Volume) is not { } source)
        {
            return null;
        }
        if (source.Disk != defined.Disk)
        {
            return false;
        }
        // A branch inherits the id if its original is deleted, whose snapshot remains, or if it alone is restored in another pool.
        var mayBeBranch = image.Exists(one => one.Alias?.StartsWith($"{PortableXml.AliasOf(disk)}@", StringComparison.Ordinal) == true)
            || domains.All(domain => domain.Domain.Domain != manifest.Domain)
            || !disk.ReadOnly && GuestArchives.In(catalog)
                .Exists(other => other.Uuid != archive.Uuid && other.BackupsIn(catalog).Contains(backup));
        return defined.Alias == Alias && !mayBeBranch ? true : null;
    }
}

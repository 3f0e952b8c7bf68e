using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Definitions;

namespace OvirtSpm.Workflows.Backups;

/// <summary>Version 1.1.0 chose the backups of an archive by their image, which a branch shares with its original.</summary>
/// <remarks>The backup of a renamed disk looks the same, and the archive may be all that is left, so a restore stays possible.</remarks>
static class DoubtfulBackup
{
    public static IEnumerable<string> WarningsOf(StoredArchive archive, DomainXml definition, BackupCatalog catalog) =>
        In(archive, definition, catalog).Select(doubt => doubt.Warning);

    /// <summary>For a restore without a checkpoint, where the user has not chosen this archive.</summary>
    /// <exception cref="Refusal">The names differ, and the image is known to have had several disks.</exception>
    public static void RefuseLikely(StoredArchive archive, DomainXml definition, BackupCatalog catalog)
    {
        foreach (var (disk, backup, warning) in In(archive, definition, catalog))
        {
            if (PortableXml.IsBranchWithoutId(disk)
                || catalog.All.Any(other => other.Manifest.Image == backup.Manifest.Image && other.Disk != backup.Disk)
                || !disk.ReadOnly && GuestArchives.In(catalog)
                    .Exists(other => other.Uuid != archive.Uuid && other.BackupsIn(catalog).Contains(backup)))
            {
                throw Refusal.Conflict(
                    $"{warning}. Nothing was restored. To restore it nevertheless, add '--checkpoint {Shell.Word(archive.Checkpoint)}'.");
            }
        }
    }

    public static bool MayBeOfOtherDisk(BackupManifest backup, DomainDisk disk)
    {
        // A read-only source may be a snapshot, which a definition does not name by its disk's id.
        var isProven = !PortableXml.IsBranchWithoutId(disk) && backup.Disk == $"{PortableXml.IdOf(disk)}"
            || disk.ReadOnly && backup.Snapshot == true;
        return !isProven && (PortableXml.AliasOf(disk) ?? "") != PlainText.Xml(backup.Alias ?? "");
    }

    static IEnumerable<(DomainDisk Disk, StoredBackup Backup, string Warning)> In(
        StoredArchive archive, DomainXml definition, BackupCatalog catalog) =>
        from entry in archive.Disks
        join disk in definition.Disks on entry.Target equals disk.Target
        let backup = archive.BackupOf(entry, catalog)
        where backup is not null && MayBeOfOtherDisk(backup.Manifest, disk)
        select (disk, backup,
            $"{disk.Target} of guest '{archive.Name}' is the disk '{PortableXml.AliasOf(disk)}', but this archive has the backup of "
            + $"'{backup.Manifest.Alias}' for it. Unless the disk was renamed, that is the content of another disk, so use another backup");
}

using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Definitions;

namespace OvirtSpm.Workflows.Backups;

/// <summary>Version 1.1.0 chose the backups of an archive by their image, which a branch shares with its original.</summary>
/// <remarks>The backup of a renamed disk looks the same, and the archive may be all that is left, so this only warns.</remarks>
static class DoubtfulBackup
{
    public static IEnumerable<string> WarningsOf(StoredArchive archive, DomainXml definition, BackupCatalog catalog) =>
        from entry in archive.Disks
        join disk in PortableXml.WritableDisks(definition) on entry.Target equals disk.Target
        let backup = archive.BackupOf(entry, catalog)?.Manifest
        where backup is not null && MayBeOfOtherDisk(backup, disk)
        select $"{disk.Target} of guest '{archive.Name}' is the disk '{PortableXml.AliasOf(disk)}', but this archive has the backup of "
            + $"'{backup.Alias}' for it. Unless the disk was renamed, that is the content of another disk, so use another checkpoint";

    public static bool MayBeOfOtherDisk(BackupManifest backup, DomainDisk disk)
    {
        var isProven = !PortableXml.IsBranchWithoutId(disk) && backup.Disk == $"{PortableXml.IdOf(disk)}";
        return !isProven && (PortableXml.AliasOf(disk) ?? "") != PlainText.Xml(backup.Alias ?? "");
    }
}

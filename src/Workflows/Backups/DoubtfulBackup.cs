using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Definitions;

namespace OvirtSpm.Workflows.Backups;

/// <summary>A backup whose name differs from that of the disk for which a guest's archive lists it.</summary>
/// <remarks>
/// Either the disk was renamed, or the backup is another disk's: version 1.1.0 chose it by its image, which a branch shares with its
/// original.
/// </remarks>
sealed class DoubtfulBackup(BackupCatalog catalog, StoredArchive archive, DomainDisk disk, StoredBackup backup)
{
    public string Warning => $"{Mismatch}. Unless the disk was renamed, that is the content of another disk, so use another backup";

    string Mismatch => $"{disk.Target} of guest '{archive.Name}' is the disk '{PortableXml.AliasOf(disk)}', "
        + $"but this archive has the backup of '{backup.Manifest.Alias}' for it";

    public static List<DoubtfulBackup> In(StoredArchive archive, DomainXml definition, BackupCatalog catalog) =>
    [
        .. from entry in archive.Disks
           join disk in definition.Disks on entry.Target equals disk.Target
           let backup = archive.BackupOf(entry, catalog)
           where backup is not null && MayBeOfOtherDisk(backup.Manifest, disk)
           select new DoubtfulBackup(catalog, archive, disk, backup),
    ];

    public static bool MayBeOfOtherDisk(BackupManifest backup, DomainDisk disk)
    {
        // A read-only source may be a snapshot, which a definition does not name by its disk's id.
        var isProven = !PortableXml.IsBranchWithoutId(disk) && backup.Disk == $"{PortableXml.IdOf(disk)}"
            || disk.ReadOnly && backup.Snapshot == true;
        return !isProven && !IsSameName(backup.Alias, disk);
    }

    /// <summary>Decides whether a restore uses this backup.</summary>
    /// <param name="volumes">The volumes of the host's domains.</param>
    /// <param name="isChosen">The user has named the checkpoint. That decides if nothing else does, as after the loss of the pool.</param>
    /// <returns>The archive, without this backup if the guest can read its own disk instead.</returns>
    /// <exception cref="Refusal">The guest would get another disk's content, or might.</exception>
    public StoredArchive Resolve(StoredArchive usable, IEnumerable<VolumeReply> volumes, bool isChosen, Action<string> warn)
    {
        switch (IsOfSameDisk([.. volumes.Where(volume => volume.Image == backup.Manifest.Image && volume.Disk is not null)]))
        {
            case true:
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
                throw Refusal.Conflict(
                    $"{Warning}. Nothing was restored. To restore it nevertheless, add '--checkpoint {Shell.Word(archive.Checkpoint)}'.");
        }
    }

    static bool IsSameName(string? alias, DomainDisk disk) => PlainText.Xml(alias ?? "") == (PortableXml.AliasOf(disk) ?? "");

    /// <param name="image">The volumes that the backup's image has now.</param>
    /// <returns>Null if neither they nor the other backups show it.</returns>
    bool? IsOfSameDisk(List<VolumeReply> image)
    {
        var (manifest, tops) = (backup.Manifest, image.FindAll(VolumePart.IsTop));
        var defined = tops.Find(top =>
            PortableXml.IsBranchWithoutId(disk) ? IsSameName(top.Alias, disk) : top.Disk == $"{PortableXml.IdOf(disk)}");
        var source = image.Find(volume => volume.Volume == manifest.Volume) ?? tops.Find(top => top.Alias == manifest.Alias);
        var hadName = catalog.Of(backup.Disk).Exists(other => IsSameName(other.Manifest.Alias, disk));
        if (defined is not null && (source is null ? !hadName && IsSameName(defined.Alias, disk) : source.Disk != defined.Disk))
        {
            return false;
        }
        // A branch that was restored without its original has that one's id, and a snapshot's backup is not the disk's.
        var isAmbiguous = HadSeveralDisks() || manifest.Alias?.Contains('@', StringComparison.Ordinal) == true;
        return (hadName || defined is not null && source is not null) && !isAmbiguous ? true : null;
    }

    bool HadSeveralDisks() => PortableXml.IsBranchWithoutId(disk)
        || catalog.All.Any(other => other.Manifest.Image == backup.Manifest.Image && other.Disk != backup.Disk)
        || !disk.ReadOnly && GuestArchives.In(catalog)
            .Exists(other => other.Uuid != archive.Uuid && other.BackupsIn(catalog).Contains(backup));
}

using OvirtSpm.DataPath.Disks;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.Backups;

/// <summary>A backup of the same image as a disk in a guest's archive, but with another name: the renamed disk's, or a branch's.</summary>
/// <remarks>
/// Version 1.1.0 recorded no disk ids. Its archive lists a backup with the name in the definition, however old, or else any of the image.
/// A restore never substitutes a backup: deletions and merges change which disk a volume belongs to, so the pool can mislead.
/// </remarks>
/// <param name="listed">The backup that the archive lists.</param>
/// <param name="backup">That one, or a newer one that the archive has passed over.</param>
sealed class DoubtfulBackup(BackupCatalog catalog, StoredArchive archive, DomainDisk disk, StoredBackup listed, StoredBackup backup)
{
    readonly ImageReference? reference = ImageReference.Of(disk);

    public string Warning => IsListed
        ? $"{Mismatch}. Unless the disk was renamed, that is the content of another disk, so use another backup"
        : $"{Subject} from checkpoint '{listed.Manifest.Checkpoint}'. If it was renamed to '{Alias}', that content is outdated, and "
            + $"'spm backup restore {Shell.Word(catalog.Location)} --disk {Shell.Word(Alias ?? backup.Manifest.Image)} "
            + $"--checkpoint {Shell.Word(backup.Manifest.Checkpoint)} --in-place --name DISK' restores the newer one. "
            + $"DISK is the name that the restored guest's {disk.Target} has in 'spm disk list'";

    bool IsListed => listed == backup;

    string? Alias => backup.Manifest.Alias;

    string Subject => $"{disk.Target} of guest '{archive.Name}' is the disk '{reference?.Alias}'";

    string Mismatch => $"{Subject}, but this archive has the backup of '{Alias}' for it";

    public static List<DoubtfulBackup> In(StoredArchive archive, DomainXml definition, BackupCatalog catalog) =>
    [
        .. from entry in archive.Disks
           join disk in definition.Disks on entry.Target equals disk.Target
           let listed = archive.BackupOf(entry, catalog)
           where listed is not null
           let isOwn = !MayBeOfOtherDisk(listed.Manifest, disk) || !IsBranchWithoutId(disk) && !MayBeSnapshot(listed)
               && catalog.Of(listed.Disk).Exists(other => IsSameName(other.Manifest.Alias, disk))
           from backup in isOwn ? PassedOver(listed, archive, catalog) : [listed]
           select new DoubtfulBackup(catalog, archive, disk, listed, backup),
    ];

    public static bool MayBeOfOtherDisk(BackupManifest backup, DomainDisk disk)
    {
        // A read-only source may be a snapshot, which a definition does not name by its disk's id.
        var isProven = !IsBranchWithoutId(disk) && backup.Disk == $"{ImageReference.Of(disk)?.Id}"
            || disk.ReadOnly && backup.Snapshot == true;
        return !isProven && !IsSameName(backup.Alias, disk);
    }

    /// <summary>Lets a restore continue with the listed backup, or refuses it.</summary>
    /// <param name="isChosen">The user has named the checkpoint. If the pool shows nothing, the archive then counts as it is.</param>
    /// <exception cref="Refusal">The guest would get another disk's content or outdated content, or might.</exception>
    public async Task CheckAsync(WorkflowContext context, IReadOnlyList<RestoreTarget> domains, bool isChosen)
    {
        var image = domains.SelectMany(domain => domain.Volumes).Where(volume => volume.Image == backup.Manifest.Image).ToList();
        var defined = image.Where(VolumePart.IsTop).FirstOrDefault(top =>
            IsBranchWithoutId(disk) ? IsSameName(top.Alias, disk) : top.Disk == $"{reference?.Id}");
        var source = image.Find(volume => volume.Volume == backup.Manifest.Volume);
        var isOtherDisk = defined is not null && source?.Disk is not null && source.Disk != defined.Disk;
        if (isOtherDisk && !IsListed)
        {
            return;
        }
        if (isOtherDisk && !disk.ReadOnly)
        {
            throw Refusal.Conflict($"{Mismatch}, which is another disk. Nothing was restored. Select another backup with --checkpoint, or "
                + "restore single disks with 'spm backup restore'.");
        }
        // A branch inherits the id of its deleted original, so the snapshots' names and the guest's definition must agree too.
        var looksRenamed = IsListed && !isOtherDisk && source is not null && defined is not null && defined.Alias == Alias
            && image.TrueForAll(one => one.Disk is not null && one.Disk != defined.Disk || one.Alias?.Split('@')[0] == Alias);
        if (!isChosen && !(looksRenamed && await IsGuestsDiskAsync(context, domains, defined!)))
        {
            throw Refusal.Conflict(
                $"{Warning}. Nothing was restored. To restore the archive as it is, add '--checkpoint {Shell.Word(archive.Checkpoint)}'.");
        }
        context.Warn(Warning);
    }

    static bool IsBranchWithoutId(DomainDisk disk) => ImageReference.Of(disk) is { IsBranchWithoutId: true };

    static bool IsSameName(string? alias, DomainDisk disk) => PlainText.Xml(alias ?? "") == (ImageReference.Of(disk)?.Alias ?? "");

    static bool MayBeSnapshot(StoredBackup one) => one.Manifest.Alias?.Contains('@', StringComparison.Ordinal) == true;

    /// <summary>A disk that was renamed and snapshotted between two backups begins another series.</summary>
    /// <returns>The last backup of each other series that 1.1.0 took between the listed one and the archive, oldest first.</returns>
    static IEnumerable<StoredBackup> PassedOver(StoredBackup listed, StoredArchive archive, BackupCatalog catalog)
    {
        // Only a manual checkpoint can be written twice.
        if (listed.Folder == archive.Folder && listed.IsAutomatic)
        {
            return [];
        }
        var written = catalog.LastTakenIn(archive.Folder);
        return catalog.All.Where(one => one.Manifest.Image == listed.Manifest.Image && one.Disk != listed.Disk && one.Manifest.Disk is null)
            .Where(one => one.Manifest.Taken > listed.Manifest.Taken && one.Manifest.Taken <= written && !MayBeSnapshot(one))
            .DistinctBy(one => one.Disk).Except(archive.BackupsIn(catalog)).OrderBy(one => one.Manifest.Taken);
    }

    async Task<bool> IsGuestsDiskAsync(WorkflowContext context, IReadOnlyList<RestoreTarget> domains, VolumeReply top)
    {
        var home = domains.First(domain => domain.Volumes.Contains(top));
        await using var node = context.Connect(home.Url!);
        var users = await GuestLookup.ReadAsync(context, node, DiskSummary.Of(home.Volumes));
        return users.Any(user => user.Uuid == archive.Uuid && user.Disks.Any(used => used.Volume == top.Volume));
    }
}

namespace OvirtSpm.Workflows.Backups;

/// <summary>What an in-place restore of a guest does with one disk.</summary>
static class RollbackPlan
{
    /// <param name="domains">The host's shared domains that respond.</param>
    /// <param name="silent">The name of an attached domain that does not respond.</param>
    /// <param name="isReadOnly">The guest only reads the disk, which others may use too.</param>
    /// <returns>Null if the disk stays as it is.</returns>
    /// <exception cref="Refusal">The disk cannot be restored in place.</exception>
    public static RestorePlan? For(BackupManifest backup, bool isReadOnly, IReadOnlyList<RestoreTarget> domains, string? silent)
    {
        List<VolumeReply> volumes = [.. domains.SelectMany(domain => domain.Volumes)];
        if (RestorePlan.ObstacleToId(backup, volumes, silent) is not { } obstacle)
        {
            return RestorePlan.Recreate.Of(backup, alias: null, volumes, rivals: volumes);
        }
        if (isReadOnly)
        {
            return null;
        }
        var homes = domains.Where(domain => domain.Volumes.Any(volume => backup.IsOf(volume) && VolumePart.IsTop(volume))).ToList();
        if (homes.Count > 1)
        {
            throw Refusal.Conflict($"the disk '{backup.Alias ?? backup.Image}' is in several domains. Delete the outdated one, or "
                + "complete its move. Nothing was changed.");
        }
        if (homes is not [var home])
        {
            throw Refusal.NotFound($"the disk '{backup.Alias ?? backup.Image}' was not found, and {obstacle}. Nothing was changed. "
                + "You can restore a copy of the guest with --name.");
        }
        var disk = home.Volumes.First(volume => backup.IsOf(volume) && VolumePart.IsTop(volume));
        var what = $"the disk '{disk.Alias ?? disk.Volume}' cannot be replaced";
        if (backup.Disk is null && disk.Alias != backup.Alias && disk.Volume != backup.Volume)
        {
            throw Refusal.Conflict($"{what}: the backup of '{backup.Alias}' has no disk id, and may be of a branch. If it is of this "
                + "disk, give the disk that name again. Otherwise restore a copy of the guest with --name.");
        }
        if (disk.Protected == true)
        {
            throw DiskProtection.Refuse(disk.Alias, disk.Volume, "cannot be replaced");
        }
        if (disk.ActiveOn is not [])
        {
            throw Refusal.Conflict($"{what}: it is active on {string.Join(", ", DiskSummary.HostsOf(disk))}. Shut its guest down first.");
        }
        var isBranch = disk.Disk is not null && disk.Disk != disk.Image;
        if (isBranch || home.Volumes.Count(one => one.Image == disk.Image && VolumePart.IsTop(one)) > 1)
        {
            throw Refusal.Conflict($"{what}: it is a branch, or has one. Restore a copy of the guest with --name.");
        }
        return new RestorePlan.Replace(home, disk);
    }
}

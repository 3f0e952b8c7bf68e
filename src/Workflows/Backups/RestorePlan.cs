using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.Backups;

/// <summary>What the restore of a disk does. It depends only on the backup, the options and the domains' volumes.</summary>
abstract record RestorePlan
{
    /// <param name="alias">From <c>--alias</c>: the new disk's name or, in place, the disk to replace.</param>
    /// <param name="chosen">The domain that the user has named.</param>
    /// <param name="others">The host's other domains that respond.</param>
    /// <param name="silent">The name of an attached domain that does not respond.</param>
    /// <exception cref="Refusal">The backup cannot be restored with these options.</exception>
    public static RestorePlan For(
        BackupManifest backup, string? alias, bool inPlace, RestoreTarget? chosen, IReadOnlyList<RestoreTarget> others, string? silent)
    {
        List<VolumeReply> volumes = [.. chosen?.Volumes ?? [], .. others.SelectMany(domain => domain.Volumes)];
        var rivals = chosen?.Volumes.ToList() ?? volumes;
        if (inPlace && alias is null && backup.Alias is { } name && rivals.FindAll(one => one.Alias == name) is [_, ..] namesakes
            && !namesakes.Exists(backup.IsOf))
        {
            var original = volumes.Find(one => backup.IsOf(one) && VolumePart.IsTop(one));
            var fate = original is null ? "is gone" : $"is now '{original.Alias ?? original.Volume}'";
            throw Refusal.Conflict($"the disk that was backed up as '{name}' {fate}, and another disk has that name. "
                + "Name the disk to replace with --alias.");
        }
        if (inPlace && FindDisk(backup, alias, chosen is null ? others : [chosen]) is { } found)
        {
            return found;
        }
        var obstacle = ObstacleToId(backup, volumes, silent);
        if (chosen is not null && HeirOf(backup, others.SelectMany(domain => domain.Volumes), alias) is { } heir)
        {
            obstacle ??= $"the original's guests could return to '{heir.Alias ?? heir.Volume}' (a restore into its domain prevents that)";
        }
        // A snapshot's content becomes the disk's only if the user names that disk.
        if (backup.Snapshot == true && (!inPlace || alias is null))
        {
            obstacle ??= "the backup is of a snapshot";
        }
        if (inPlace && obstacle is not null)
        {
            throw Refusal.NotFound($"the disk '{alias ?? backup.Alias ?? backup.Image}' was not found, and {obstacle}. "
                + "Name the disk to replace with --alias and --domain, or omit --in-place.");
        }
        if (alias is not null)
        {
            DiskCatalog.RefuseTakenName(alias, null, rivals);
        }
        // The original may live on in another pool, and two disks with one id would share their backups.
        var isForeign = backup.Domain is not null && !others.Append(chosen).Any(one => one?.Domain.Domain == backup.Domain);
        if (isForeign && alias is not null && alias != backup.Alias)
        {
            obstacle ??= "it has another name, and the original's domain is not attached";
        }
        return obstacle is null ? Recreate.Of(backup, alias, volumes, rivals) : new NewDisk(obstacle);
    }

    /// <summary>Two disks with one id would have the same path.</summary>
    /// <returns>Why the restored disk cannot have the original's id, or null.</returns>
    public static string? ObstacleToId(BackupManifest backup, List<VolumeReply> volumes, string? silent)
    {
        if (volumes.Find(one => backup.IsOf(one) && (VolumePart.IsTop(one) || one.Role == "template")) is { } there)
        {
            return $"'{there.Alias ?? there.Volume}' has the original's image UUID";
        }
        // Guests address a snapshot by its volume's UUID. That of a branch's first volume is also the branch's id.
        var id = backup.DiskId;
        if (volumes.Find(one => one.Volume == id && one.Image != id) is { } left)
        {
            var isLeftOver = left.Part == VolumePart.Retired && volumes.TrueForAll(one => one.Parent != id);
            return $"the original's id is the UUID of '{left.Alias ?? id}'"
                + (isLeftOver ? $" (if you no longer need that, 'spm disk delete {Shell.Name(id)}' frees the id for a restore)" : "");
        }
        return silent is null ? null : $"the original may still exist in domain '{silent}', which is attached but does not respond";
    }

    /// <summary>A layer from which a deleted disk can return, unless the disk is restored into that layer's domain.</summary>
    /// <remarks>R52: a named parent does that when its last child is deleted, and a snapshot under a volume with the disk's name.</remarks>
    /// <param name="alias">The restored disk's name, if the user has chosen one.</param>
    public static VolumeReply? HeirOf(BackupManifest backup, IEnumerable<VolumeReply> volumes, string? alias = null)
    {
        var leavesNameFree = alias is not null && alias != backup.Alias;
        bool CanReturn(VolumeReply layer) => layer.Part switch
        {
            VolumePart.Retired when layer.Snapshot == true => leavesNameFree && layer.Image == backup.DiskId,
            VolumePart.Retired => layer.Alias?.Contains('@', StringComparison.Ordinal) != true,
            var part => part == VolumePart.NamedParent,
        };
        return volumes.FirstOrDefault(one => (one.Image == backup.Image || one.Image == backup.Disk) && one.Disk is null && CanReturn(one));
    }

    /// <remarks>A backup of an earlier release has only the image UUID, which a branch shares with its original.</remarks>
    static Replace? FindDisk(BackupManifest backup, string? alias, IReadOnlyList<RestoreTarget> domains)
    {
        bool Matches(VolumeReply top)
        {
            if (alias is not null)
            {
                return top.Alias == alias || top.Volume == alias;
            }
            return backup.Snapshot != true && backup.IsOf(top) && (top.Alias == backup.Alias || top.Volume == backup.Volume);
        }

        var found = domains.SelectMany(home => home.Volumes.Where(VolumePart.IsTop).Where(Matches), (home, top) => new Replace(home, top))
            .ToList();
        if (found.DistinctBy(one => one.Disk.Volume).Count() < found.Count)
        {
            throw Refusal.Invalid($"the disk '{alias ?? backup.Alias ?? backup.Image}' is in several domains. Select one with --domain.");
        }
        if (found.Count > 1)
        {
            throw Refusal.Invalid($"several disks match: {string.Join(", ", found.Select(one => one.Disk.Volume))}. "
                + "Give the UUID of the one to replace to --alias.");
        }
        if (found is not [var only])
        {
            return null;
        }
        if (only.Disk.Format == "tree")
        {
            throw Refusal.Invalid($"'{alias}' is a container's tree, not a disk.");
        }
        if (only.Disk.Protected == true)
        {
            throw DiskProtection.Refuse(only.Disk.Alias, only.Disk.Volume, "cannot be replaced");
        }
        return only;
    }

    /// <summary>An existing disk gets the backup's content, and its previous content is kept.</summary>
    public sealed record Replace(RestoreTarget Home, VolumeReply Disk) : RestorePlan;

    /// <summary>The original is gone, and returns under its id.</summary>
    /// <param name="Alias">Null if the original had none, or another disk has taken it.</param>
    /// <param name="TakenUuids">The UUIDs of the existing volumes.</param>
    public sealed record Recreate(string? Alias, IReadOnlySet<string> TakenUuids) : RestorePlan
    {
        /// <param name="rivals">Those of the volumes whose names the disk must not take.</param>
        public static Recreate Of(BackupManifest backup, string? alias, List<VolumeReply> volumes, List<VolumeReply> rivals)
        {
            var former = rivals.Exists(one => one.Alias == backup.Alias) ? null : backup.Alias;
            return new(alias ?? former, volumes.Select(one => one.Volume).ToHashSet());
        }

        /// <summary>On local storage, the volume UUID is the disk's id. Elsewhere it is kept too, because NBD guests refer to it.</summary>
        /// <returns>Null if the volume needs a new UUID.</returns>
        public string? FormerUuid(BackupManifest backup, bool isLocal)
        {
            var id = backup.DiskId;
            // R52: the UUID of a branch's volume can be the id of another disk.
            if (!isLocal && (backup.Volume == id || backup.Image != id))
            {
                return null;
            }
            var uuid = isLocal ? id : backup.Volume;
            return uuid is null || TakenUuids.Contains(uuid) ? null : uuid;
        }
    }

    /// <param name="Obstacle">Why the disk cannot have the original's id.</param>
    public sealed record NewDisk(string Obstacle) : RestorePlan;
}

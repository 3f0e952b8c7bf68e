namespace OvirtSpm.Contracts;

/// <summary>The outcome of an automatic backup, for the node's metrics.</summary>
/// <param name="Since">If this host did not back the disks up: the time at which another host last did.</param>
/// <param name="Excluded">The disks are excluded from backups, and are removed from the metric.</param>
public sealed record BackupReport(IReadOnlyList<BackedUpDisk>? Disks, bool Succeeded, DateTimeOffset? Since = null, bool Excluded = false);

/// <summary>A directory that backups were written to, so that the next backup can tell it from an empty mount point.</summary>
/// <param name="Machine">The host name of the client, to which the paths refer.</param>
/// <param name="Marker">The name of the directory's marker file; null if it has only manual backups.</param>
public sealed record BackupLocation(string Machine, string Path, string MountPoint, string? Marker = null);

/// <summary>Identifies a disk across snapshots and merges. The clones of a snapshot share its image, so the alias counts too.</summary>
public sealed record BackedUpDisk(string Image, string? Alias = null)
{
    /// <summary>In a backup directory: the disk's id if that is not its image, so that a branch never continues another's series.</summary>
    [System.Text.Json.Serialization.JsonIgnore]
    public string? Branch { get; init; }

    public static BackedUpDisk Of(VolumeReply volume) => new(volume.Image, volume.Alias);

    public override string ToString() => Alias ?? Image;
}

/// <param name="Since">The last successful backup, or the first attempt if none has succeeded.</param>
public sealed record BackupAgeReply(BackedUpDisk Disk, DateTimeOffset Since)
{
    /// <summary>Set if no backup has succeeded, so that <see cref="Since"/> is the first attempt.</summary>
    public bool? NeverSucceeded { get; init; }
}

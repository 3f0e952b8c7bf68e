namespace OvirtSpm.Contracts;

/// <summary>The outcome of an automatic backup, for the node's metrics.</summary>
/// <param name="Since">If this host did not back the disks up: the time at which another host last did.</param>
/// <param name="Excluded">The disks are excluded from backups, and leave the metric. Without disks, failed runs are forgotten.</param>
public sealed record BackupReport(IReadOnlyList<BackedUpDisk>? Disks, bool Succeeded, DateTimeOffset? Since = null, bool Excluded = false);

/// <summary>The outcome of one <c>spm backup create --auto</c> on a host.</summary>
/// <param name="Selection"><c>--all</c>, or the guest or the disks that the command named.</param>
/// <param name="Excluded">The patterns of <c>--exclude</c>.</param>
/// <param name="Error">Null if the run succeeded.</param>
public sealed record BackupRunReply(string Selection, string Directory, IReadOnlyList<string>? Excluded = null, string? Error = null)
{
    public const string All = "--all";

    /// <summary>A day and a half, after which a nightly backup is overdue.</summary>
    internal static readonly TimeSpan Period = TimeSpan.FromHours(36);

    /// <summary>When the run ended. The node sets it.</summary>
    public DateTimeOffset? Ended { get; init; }

    /// <summary>This selection has once been backed up to this directory. The node sets it.</summary>
    public bool? HasSucceeded { get; init; }
}

/// <summary>The start of one <c>spm backup create --auto</c>. It counts as failed unless a <c>BackupRunReply</c> ends it.</summary>
/// <param name="Selection"><c>--all</c>, or the guest or the disks that the command named.</param>
/// <param name="Process">The command's process id, its start time in clock ticks, and the boot id of its machine.</param>
public sealed record BackupStart(string Selection, string Directory, string? Process = null);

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

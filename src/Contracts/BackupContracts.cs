namespace OvirtSpm.Contracts;

/// <summary>The outcome of an automatic backup, for the node's metrics.</summary>
public sealed record BackupReport(IReadOnlyList<BackedUpDisk>? Disks, bool Succeeded);

/// <summary>Identifies a disk across snapshots and merges. The clones of a snapshot share its image, so the alias counts too.</summary>
public sealed record BackedUpDisk(string Image, string? Alias = null)
{
    public static BackedUpDisk Of(VolumeReply volume) => new(volume.Image, volume.Alias);

    public override string ToString() => Alias ?? Image;
}

/// <param name="Since">The last successful backup, or the first attempt if none has succeeded.</param>
public sealed record BackupAgeReply(BackedUpDisk Disk, DateTimeOffset Since);

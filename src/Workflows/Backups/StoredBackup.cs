namespace OvirtSpm.Workflows.Backups;

/// <summary>One checkpoint of one disk in a backup directory.</summary>
/// <param name="File">The qcow2 file, which may be missing.</param>
sealed record StoredBackup(string File, BackupManifest Manifest)
{
    /// <summary>The disk's identity. In a catalog, it has the alias that the disk had at its newest backup.</summary>
    public BackedUpDisk Disk { get; init; } =
        new(Manifest.Image, Manifest.Alias) { Branch = Manifest.Disk == Manifest.Image ? null : Manifest.Disk };

    public string Series => Manifest.Series ?? Manifest.Alias ?? "";

    public string Folder => Path.GetDirectoryName(File)!;

    /// <summary>Its checkpoint's folder is a link, through which nothing is deleted.</summary>
    public bool IsInLinkedFolder { get; init; }

    /// <summary>Written by <c>--auto</c>, and not in a folder that the user has renamed or copied. No other backup is pruned.</summary>
    public bool IsAutomatic => Manifest.Number is not null && Path.GetFileName(Folder) == Manifest.Checkpoint;

    /// <summary>Whether the backup created a dirty bitmap, which only those taken through a running guest's QEMU do.</summary>
    public bool HasCheckpoint => LiveMark.TryParseTask(Manifest.Id, out _, out _);
}

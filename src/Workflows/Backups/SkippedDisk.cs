namespace OvirtSpm.Workflows.Backups;

enum SkipReason
{
    Excluded,
    Template,
    ContainerTree,
    ActiveElsewhere,
    NoGuest,
    OtherHostsTurn,
}

/// <summary>A disk that <c>--all</c> does not back up on this host.</summary>
/// <param name="Last">Its newest automatic backup.</param>
/// <param name="IsOverdue">Another host should have taken a newer one.</param>
sealed record SkippedDisk(BackupDisk Disk, SkipReason Reason, BackupManifest? Last = null, bool IsOverdue = false)
{
    public string Why => Reason switch
    {
        SkipReason.Excluded => "--exclude",
        SkipReason.Template => "template",
        SkipReason.ContainerTree => "container tree",
        SkipReason.ActiveElsewhere => $"active on {string.Join(", ", DiskSummary.HostsOf(Disk.Top))}",
        SkipReason.NoGuest => "no guest on this host, and no earlier backup",
        _ => $"backed up by {Last?.Host}",
    };
}

namespace OvirtSpm.Api.Http;

/// <summary>When this host last backed up each disk, and where its backups go.</summary>
interface IBackupAges
{
    IReadOnlyList<BackupAgeReply> Ages { get; }

    /// <param name="volumes">All volumes of the domain; other disks are forgotten.</param>
    IReadOnlyList<BackupAgeReply> Record(BackupReport report, IReadOnlyList<VolumeReply> volumes);

    /// <summary>The last run of each selection and directory, newest first.</summary>
    IReadOnlyList<BackupRunReply> Runs { get; }

    /// <summary>Expects the end of this run. If its process exits first, <see cref="Runs"/> shows it as failed.</summary>
    void Begin(BackupStart start);

    /// <returns>The new <see cref="Runs"/>.</returns>
    IReadOnlyList<BackupRunReply> Record(BackupRunReply run);

    IReadOnlyList<BackupLocation> Locations { get; }

    /// <summary>Replaces the entry for the same machine and path.</summary>
    IReadOnlyList<BackupLocation> Record(BackupLocation location);
}

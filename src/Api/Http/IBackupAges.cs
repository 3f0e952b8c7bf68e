namespace OvirtSpm.Api.Http;

/// <summary>When this host last backed up each disk.</summary>
interface IBackupAges
{
    /// <param name="volumes">All volumes of the domain; other disks are forgotten.</param>
    IReadOnlyList<BackupAgeReply> Record(BackupReport report, IReadOnlyList<VolumeReply> volumes);
}

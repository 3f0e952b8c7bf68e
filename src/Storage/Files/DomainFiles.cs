using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Storage.Files;

/// <summary>The directory layout of a file domain: oVirt's version 5 layout, plus the files whose names start with <c>spm</c>.</summary>
/// <remarks>
/// <code>
/// dom_md/metadata             KEY=VALUE lines with a checksum
/// dom_md/ids leases xleases   the lease areas, as in a block domain; the SPM lease is at 1 MiB of leases
/// dom_md/inbox outbox         oVirt's mailboxes, 16 MiB each
/// dom_md/spm                  the same layout as a block domain's 'spm' volume; its activation maps are not used
/// dom_md/spm.conf             see <see cref="PoolSettings"/>
/// dom_md/spm.d/EPOCH/         the staging directory of that epoch's SPM (F1)
/// dom_md/spm.d/use/           which host uses which volume; see <see cref="VolumeUses"/>
/// dom_md/spm.d/use/spare/     see <see cref="SpaceReserve"/>; it is below use/, so that version 1.1.0 releases it with the domain
/// dom_md/spm.d/reserve        the reserve of version 1.1.0
/// images/IMAGE/VOLUME         the disk, with its metadata in VOLUME.meta and its lease in VOLUME.lease
/// </code>
/// </remarks>
static class DomainFiles
{
    public const string
        Folder = "dom_md", Metadata = Folder + "/metadata", Ids = Folder + "/ids", Leases = Folder + "/leases", ExternalLeases = Folder + "/xleases",
        Inbox = Folder + "/inbox", Outbox = Folder + "/outbox", Spm = Folder + "/spm", Settings = Folder + "/" + PoolSettings.FileName,
        StagingRoot = Folder + "/spm.d", Uses = StagingRoot + "/use", Reserve = StagingRoot + "/reserve",
        Spares = Uses + "/spare", Images = FileCatalogue.Images;

    /// <summary>The sanlock files and their required sizes.</summary>
    public static IReadOnlyList<(string File, long Bytes)> OfLeases(LeaseGeometry geometry) =>
    [
        (Ids, geometry.AlignBytes), (Leases, (DomainLimits.SpmLeaseSlot + 1) * DomainLimits.AlignmentBytes), (ExternalLeases, SpecialVolumes.ExternalLeases.NominalBytes),
    ];

    public static string Staging(ulong epoch) => string.Create(System.Globalization.CultureInfo.InvariantCulture, $"{StagingRoot}/{epoch}");
}

using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Storage.Files;

/// <summary>What lies in a domain's directory. Up to <see cref="ExternalLeases"/> it is oVirt's file domain, version 5.</summary>
/// <remarks><code>
/// dom_md/metadata             KEY=VALUE lines with a checksum
/// dom_md/ids leases xleases   the areas of a block domain, as files; the SPM's lease at 1 MiB of leases
/// dom_md/inbox outbox         oVirt's, 16 MiB
/// dom_md/spm                  ours: the volume 'spm' of a block domain, with the same layout; its activation maps are not used
/// dom_md/spm.conf             ours: <see cref="PoolSettings"/>
/// dom_md/spm.d/EPOCH/         ours: where the SPM of that epoch makes and removes things (F1)
/// dom_md/spm.d/use/           ours: which host uses which volume, see <see cref="VolumeUses"/>
/// dom_md/spm.d/reserve        ours: see <see cref="SpaceReserve"/>
/// images/IMAGE/VOLUME         the disk; VOLUME.meta its text; VOLUME.lease its lease
/// </code></remarks>
static class DomainFiles
{
    public const string
        Folder = "dom_md", Metadata = Folder + "/metadata", Ids = Folder + "/ids", Leases = Folder + "/leases", ExternalLeases = Folder + "/xleases",
        Inbox = Folder + "/inbox", Outbox = Folder + "/outbox", Spm = Folder + "/spm", Settings = Folder + "/" + PoolSettings.FileName,
        Workshops = Folder + "/spm.d", Uses = Workshops + "/use", Reserve = Workshops + "/reserve",
        Images = FileCatalogue.Images;

    /// <summary>sanlock's, and how large a pool needs each.</summary>
    public static IReadOnlyList<(string File, long Bytes)> OfLeases(LeaseGeometry geometry) =>
    [
        (Ids, geometry.AlignBytes), (Leases, (DomainLimits.SpmLeaseSlot + 1) * DomainLimits.AlignmentBytes), (ExternalLeases, SpecialVolumes.ExternalLeases.NominalBytes),
    ];

    public static string Workshop(ulong epoch) => string.Create(System.Globalization.CultureInfo.InvariantCulture, $"{Workshops}/{epoch}");
}

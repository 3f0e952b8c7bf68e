namespace OvirtSpm.Storage.Block.Domain;

/// <summary>A domain's metadata is stored only on its first device. The metadata areas of the others are ignored, as in oVirt.</summary>
static class FirstDevice
{
    public static ValueTask<VolumeGroupRead> ReadGroupAsync(this ILun lun, MetadataVersion? notBelow = null) =>
        MetadataReader.ReadAsync([lun.Metadata], notBelow, othersElsewhere: true);

    public static ValueTask<OpenOutcome> OpenStoreAsync(this ILun lun, TimeProvider clock, string host) =>
        MetadataStore.OpenAsync([lun.Metadata], clock, host, othersElsewhere: true);
}

using OvirtSpm.Formats.Volume;

namespace OvirtSpm.Formats.Ovirt;

/// <summary>What oVirt stores in a volume, other than a guest's data.</summary>
public static class OvirtContent
{
    public const string Store = "ovf-store", Iso = "iso";

    /// <returns>Null for a data disk.</returns>
    public static string? Of(VolumeSlot? slot) => slot?.DiskType switch
    {
        "OVFS" => Store,
        "ISOF" => Iso,
        "MEMD" or "MEMM" => "saved-memory",
        "SCRD" => "backup-scratch",
        "HESD" or "HEMD" or "HECI" => "hosted-engine",
        // Before oVirt 4.2, all volumes had the same type.
        "1" or "2" when slot.Format == VolumeFormat.Raw && slot.Description.Contains("\"OVF_STORE\"", StringComparison.Ordinal) => Store,
        _ => null,
    };
}

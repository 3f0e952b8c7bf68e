using System.Collections.Immutable;

namespace OvirtSpm.LvmMetadata.Model;

/// <summary>One physical volume as the group's text describes it.</summary>
/// <param name="Index">The 0-based position in the group, by which segments refer to it.</param>
/// <param name="SectionName">The physical volume's section name in the metadata text, such as <c>pv0</c>.</param>
/// <param name="DeviceHint">The device path when the text was written, which may be outdated.</param>
/// <param name="DeviceSizeBytes">Null if the metadata does not record it.</param>
/// <param name="ExtentStartBytes">Where extent 0 begins on the device; authoritative, unlike the label's data area.</param>
/// <param name="ExtentCount">The number of extents. Unlike lvm2, the reader checks that they fit on the device.</param>
public sealed record PhysicalVolume(
    int Index,
    string SectionName,
    LvmUuid Uuid,
    string DeviceHint,
    long? DeviceSizeBytes,
    long ExtentStartBytes,
    long ExtentCount,
    ImmutableArray<string> Status,
    ImmutableArray<string> Flags,
    ImmutableArray<string> Tags)
{
    public bool IsMissing => Status.Contains("MISSING") || Flags.Contains("MISSING");

    /// <summary>Whether extents may be allocated from this physical volume.</summary>
    public bool IsAllocatable => Status.Contains("ALLOCATABLE") && !IsMissing;
}

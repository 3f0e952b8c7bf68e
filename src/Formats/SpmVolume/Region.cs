namespace OvirtSpm.Formats.SpmVolume;

/// <summary>The contents of a region of the <c>spm</c> volume. The values are stored on disk.</summary>
public enum RegionKind : uint
{
    HostRecordsFirst = 1,
    HostRecordsSecond = 2,
    ActivationMaps = 3,
    Journal = 4,
}

/// <param name="OffsetBytes">The offset from the start of the <c>spm</c> volume, a multiple of 4096.</param>
/// <param name="SizeBytes">The region's size, a multiple of 4096.</param>
public readonly record struct Region(long OffsetBytes, long SizeBytes)
{
    public long EndBytes => OffsetBytes + SizeBytes;
}

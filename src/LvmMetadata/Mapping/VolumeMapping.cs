using OvirtSpm.LvmMetadata.Model;

namespace OvirtSpm.LvmMetadata.Mapping;

/// <summary>Maps offsets in a linear volume to offsets on its physical volumes.</summary>
public static class VolumeMapping
{
    /// <summary>Maps the whole volume, in order. Adjacent ranges are joined.</summary>
    /// <exception cref="ArgumentException">The volume is not linear.</exception>
    public static IReadOnlyList<PvRange> Map(VolumeGroup group, LogicalVolume volume) => Map(group, volume, 0, volume.SizeBytes);

    /// <summary>Maps a byte range of the volume.</summary>
    /// <exception cref="ArgumentException">The volume is not linear.</exception>
    /// <exception cref="ArgumentOutOfRangeException">The range does not lie inside the volume.</exception>
    public static IReadOnlyList<PvRange> Map(VolumeGroup group, LogicalVolume volume, long offsetBytes, long lengthBytes)
    {
        if (!volume.IsLinear)
        {
            throw new ArgumentException($"volume '{volume.Name}' is not linear: its bytes do not map to a single location", nameof(volume));
        }
        if (offsetBytes < 0 || lengthBytes < 0 || offsetBytes > volume.SizeBytes - lengthBytes)
        {
            throw new ArgumentOutOfRangeException(
                nameof(offsetBytes),
                    $"{lengthBytes} bytes at {offsetBytes} are outside volume '{volume.Name}' of {volume.SizeBytes} bytes");
        }
        var ranges = new List<PvRange>(1);
        foreach (var segment in volume.Segments)
        {
            var segmentStart = segment.StartExtent * group.ExtentSizeBytes;
            var from = Math.Max(offsetBytes, segmentStart);
            var to = Math.Min(offsetBytes + lengthBytes, segment.EndExtent * group.ExtentSizeBytes);
            if (from >= to)
            {
                continue;
            }
            var area = segment.Areas[0];
            var place = group.PhysicalVolumes[area.PvIndex].ExtentStartBytes + (area.StartExtent * group.ExtentSizeBytes) + (from - segmentStart);
            if (ranges is [.., var last] && last.PvIndex == area.PvIndex && last.PvOffsetBytes + last.LengthBytes == place)
            {
                ranges[^1] = last with { LengthBytes = last.LengthBytes + (to - from) };
            }
            else
            {
                ranges.Add(new PvRange(area.PvIndex, place, to - from));
            }
        }
        return ranges;
    }
}

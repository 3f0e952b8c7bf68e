using OvirtSpm.LvmMetadata.Model;

namespace OvirtSpm.LvmMetadata.Mapping;

/// <summary>Maps ranges of the physical volumes to the volumes that own them, according to one metadata text.</summary>
public sealed class ExtentOwners
{
    private readonly VolumeGroup group;
    private readonly (long From, long To, string Volume)[][] pieces;

    public ExtentOwners(VolumeGroup group)
    {
        this.group = group;
        var found = group.PhysicalVolumes.Select(_ => new List<(long From, long To, string Volume)>()).ToArray();
        foreach (var volume in group.LogicalVolumes)
        {
            foreach (var segment in volume.Segments)
            {
                foreach (var area in segment.Areas.Where(area => area.PvIndex >= 0))
                {
                    found[area.PvIndex].Add((area.StartExtent, area.StartExtent + segment.ExtentCount / Math.Max(1, segment.StripeCount), volume.Name));
                }
            }
        }

        pieces = [.. found.Select(areas => areas.OrderBy(area => area.From).ToArray())];
    }

    /// <summary>Checks that a byte range is within a device's extents and belongs to no other volume.</summary>
    /// <returns>The objection; null if the range is free or belongs to this volume.</returns>
    public string? Objection(string volume, LvmUuid pv, long offsetBytes, long lengthBytes)
    {
        var index = group.PhysicalVolumes.IndexOf(group.PhysicalVolumes.FirstOrDefault(one => one.Uuid == pv)!);
        if (index < 0)
        {
            return $"device {pv} is not in the volume group";
        }

        var device = group.PhysicalVolumes[index];
        var isInDataArea = lengthBytes > 0 && offsetBytes >= device.ExtentStartBytes && lengthBytes <= group.EndOf(device) - offsetBytes;
        if (!isInDataArea)
        {
            return $"bytes {offsetBytes} to {offsetBytes + lengthBytes} of {device.SectionName} are outside the data area";
        }

        var first = (offsetBytes - device.ExtentStartBytes) / group.ExtentSizeBytes;
        var end = (offsetBytes - device.ExtentStartBytes + lengthBytes + group.ExtentSizeBytes - 1) / group.ExtentSizeBytes;
        var areas = pieces[index];
        // Areas do not overlap, so their ends are in order, too.
        var (low, high) = (0, areas.Length);
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = areas[middle].To > first ? (low, middle) : (middle + 1, high);
        }

        for (; low < areas.Length && areas[low].From < end; low++)
        {
            if (areas[low].Volume != volume)
            {
                return $"extents {first} to {end - 1} of {device.SectionName} belong to volume {areas[low].Volume}";
            }
        }

        return null;
    }
}

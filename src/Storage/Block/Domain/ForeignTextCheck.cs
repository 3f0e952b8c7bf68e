namespace OvirtSpm.Storage.Block.Domain;

/// <summary>R22: checks that metadata written by another program keeps every acknowledged extent and every volume's slot.</summary>
static class ForeignTextCheck
{
    /// <returns>A description of what was lost; null if the metadata is acceptable.</returns>
    public static string? Lost(VolumeGroup acknowledged, VolumeGroup found) =>
        ForeignCheck.AcknowledgedSegmentsKept(acknowledged, found) ?? SlotsKept(acknowledged, found);

    /// <remarks>
    /// R10: activation maps identify a volume only by its slot. With another slot number, a volume would appear unused while a guest writes
    /// to it, and its extents or its former slot could be reallocated.
    /// </remarks>
    static string? SlotsKept(VolumeGroup acknowledged, VolumeGroup found)
    {
        var now = found.LogicalVolumes.ToDictionary(volume => volume.Uuid, SlotTags);
        foreach (var volume in acknowledged.LogicalVolumes)
        {
            var before = SlotTags(volume);
            if (before.Length > 0 && now.GetValueOrDefault(volume.Uuid, "") is var after && after != before)
            {
                return $"volume '{volume.Name}' had the slot tag {before} and now has {(after.Length > 0 ? after : "none")}";
            }
        }
        return null;
    }

    static string SlotTags(LogicalVolume volume) =>
        string.Join(' ', volume.Tags.Where(tag => tag.StartsWith(VolumeTags.SlotPrefix, StringComparison.Ordinal)).Order(StringComparer.Ordinal));
}

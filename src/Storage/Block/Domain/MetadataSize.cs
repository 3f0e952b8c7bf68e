namespace OvirtSpm.Storage.Block.Domain;

/// <summary>Warns of metadata that approaches its limit, at which disks cannot grow although the pool has free space.</summary>
static class MetadataSize
{
    public const string Remedy =
        "Delete disks that are no longer needed, which frees their segments, and create new ones in another domain";

    /// <returns>Nothing while the text has less than half of the limit.</returns>
    public static WarningReply[] Warnings(VolumeGroup group, MetadataRoom? known)
    {
        if (known is not { LimitBytes: > 0 } room || group.TextLength < room.LimitBytes / 2)
        {
            return [];
        }
        var severity = group.TextLength < room.CommonBytes ? WarningReply.Care : WarningReply.Bad;
        var segments = group.LogicalVolumes.Sum(volume => volume.Segments.Length);
        return
        [
            new(severity, $"the LVM metadata has {segments} segments, and uses {100L * group.TextLength / room.LimitBytes}% of its "
                + $"{SizeText.Format(room.LimitBytes)}. From 99%, only running guests get more space; at the limit, they are paused. "
                + Remedy) { Code = ProblemCode.MetadataSize },
        ];
    }
}

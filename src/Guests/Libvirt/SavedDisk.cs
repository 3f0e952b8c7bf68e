using System.Collections.Immutable;

namespace OvirtSpm.Guests.Libvirt;

/// <summary>A disk element of a saved guest.</summary>
/// <param name="Top">The volume that it stands for now; null if its disk is gone.</param>
/// <param name="IsPresumed">Only a backing volume leads there, which the guest's disk may have shared with another one.</param>
sealed record SavedDisk(PoolDisk Disk, VolumeInfo? Top, bool IsPresumed = false)
{
    /// <param name="tops">The disks' ids by their top volumes, as this host recorded them when the guest stopped.</param>
    /// <param name="savedAt">When version 1.1.0 saved the guest, in Unix time; null if that is unknown.</param>
    public static SavedDisk Find(
        PoolDisk disk, ImmutableDictionary<Guid, Guid> tops, long? savedAt, IReadOnlyList<VolumeInfo> all, DiskMap map)
    {
        var named = DomainDisks.TopOf(disk.WithoutBacking(), all, map);
        if (tops.TryGetValue(disk.Ids.First(), out var id))
        {
            // The volume may have passed to another disk. A reader can stay on it only if it has become a lower layer.
            var stays = disk.Xml.ReadOnly && named is not null && map.PartOf(named) is not (DiskPart.Top or DiskPart.Template);
            return new(disk, stays ? named : DomainDisks.FindRecorded(disk.Xml, id, disk.Ids.First(), map));
        }
        // A backing volume may lead to another disk. Only a writable one is then refused for having no recorded content.
        if (named is not null || disk.Xml.ReadOnly || DomainDisks.TopOf(disk, all, map) is not { } top)
        {
            return new(disk, named);
        }
        if (disk.Ids.Contains(map.AddressOf(top)))
        {
            return new(disk, top);
        }
        // The element names all the layers that its disk had at the save.
        var above = SnapshotList.ChainOf(top, all).TakeWhile(layer => !disk.Ids.Contains(layer.Uuid));
        return above.Any(layer => layer.Slot?.CreatedUnixSeconds < savedAt) ? new(disk, null) : new(disk, top, IsPresumed: true);
    }
}

using System.Collections.Immutable;

namespace OvirtSpm.Guests.Saves;

/// <summary>The disks that version 1.1.0 recorded when a guest stopped.</summary>
/// <remarks>
/// That version recorded a disk that had a branch under its top volume or not at all, and kept the entries of earlier runs. A disk can
/// return to such earlier content, but only by losing the volume that was its top at the save.
/// </remarks>
/// <param name="Entries">Content versions, each of which names the uppermost volume with data.</param>
/// <param name="SavedAt">When the record was written, in Unix time.</param>
sealed record EarlierSave(ImmutableDictionary<Guid, string> Entries, long SavedAt)
{
    /// <summary>The recorded disks, without the manual overlays that they have got since. Deleting those restores the content.</summary>
    public DiskMap DisksIn(IReadOnlyList<VolumeInfo> all)
    {
        var images = all.Where(volume => Entries.Keys.Any(key => Names(key, volume))).Select(volume => volume.Slot!.Image).ToHashSet();
        var volumes = all.Where(volume => volume.Slot is { } slot && images.Contains(slot.Image)).ToList();
        var map = DiskMap.Of(volumes);
        var parents = volumes.Where(volume => map.PartOf(volume) == DiskPart.NamedParent).Select(volume => volume.Uuid).ToHashSet();
        bool IsLaterOverlay(VolumeInfo layer) => parents.Contains(layer.Parent) && layer.Slot?.CreatedUnixSeconds >= SavedAt;

        return DiskMap.Of(volumes.Where(volume => !SnapshotList.ChainOf(volume, all).Any(IsLaterOverlay)));
    }

    /// <returns>The entries that cannot be judged because their disks are missing; null if there are none.</returns>
    public EarlierSave? MissingFrom(IReadOnlyList<VolumeInfo> all)
    {
        var missing = Entries.RemoveRange(Entries.Keys.Where(key => all.Any(volume => Names(key, volume))));
        return missing.IsEmpty ? null : this with { Entries = missing };
    }

    /// <summary>Whether the guest's last run has left a disk with this content.</summary>
    /// <param name="chain">The disk's layers, the top first.</param>
    public bool HasLeft(Guid disk, IReadOnlyList<VolumeInfo> chain, string content)
    {
        var top = chain[0];
        if (top.Slot?.IsSnapshot() != false)
        {
            return false;
        }
        if (content.Contains(top.Name, StringComparison.Ordinal))
        {
            return Entries.ContainsValue(content);
        }
        return chain.Where(layer => WasTop(layer, top))
            .Any(saved => (Entries.GetValueOrDefault(saved.Uuid) ?? Entries.GetValueOrDefault(disk)) == content);
    }

    /// <summary>The disks' ids by the volumes that were their tops at the save, whether or not their content has changed since.</summary>
    /// <param name="map">The result of <see cref="DisksIn"/>.</param>
    public IEnumerable<KeyValuePair<Guid, Guid>> TopsIn(DiskMap map, IReadOnlyList<VolumeInfo> all) =>
        from top in map.Tops
        from layer in SnapshotList.ChainOf(top, all)
        where WasTop(layer, top) && map.IdOf(layer) == map.AddressOf(top)
        select KeyValuePair.Create(layer.Uuid, map.AddressOf(top));

    bool WasTop(VolumeInfo layer, VolumeInfo top) =>
        layer.Slot is { } slot && slot.CreatedUnixSeconds <= SavedAt && (layer.Uuid == top.Uuid || slot.TakenAt() >= SavedAt);

    static bool Names(Guid key, VolumeInfo volume) => volume.Slot is { } slot && (key == volume.Uuid || key == slot.Image);
}

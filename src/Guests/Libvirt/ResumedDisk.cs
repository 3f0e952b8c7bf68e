namespace OvirtSpm.Guests.Libvirt;

/// <summary>A disk on which a guest's memory is to be restored.</summary>
/// <param name="Chain">Its layers, the top first.</param>
/// <param name="Content">The present content version, which names the uppermost volume with data.</param>
sealed record ResumedDisk(Guid Id, IReadOnlyList<VolumeInfo> Chain, string Content)
{
    public VolumeInfo Top => Chain[0];

    /// <summary>Compares the disk with a record of version 1.1.0.</summary>
    /// <remarks>
    /// That version recorded a disk that had a branch under its top volume or not at all, and kept the entries of earlier runs. A revert
    /// can bring back such earlier content, but only by discarding the volume that was the top at the save.
    /// </remarks>
    /// <param name="savedAt">When the record was written, in Unix time.</param>
    public bool MatchesEarlierRecord(IReadOnlyDictionary<Guid, string> recorded, long savedAt)
    {
        if (Content.Contains(Top.Name, StringComparison.Ordinal))
        {
            return recorded.Values.Contains(Content);
        }
        var savedTops = Chain.Where(layer => layer.Slot is { } slot && slot.CreatedUnixSeconds <= savedAt
            && (layer.Uuid == Top.Uuid || slot.TakenAt() >= savedAt));
        return savedTops.Any(top => (recorded.GetValueOrDefault(top.Uuid) ?? recorded.GetValueOrDefault(Id)) == Content);
    }
}

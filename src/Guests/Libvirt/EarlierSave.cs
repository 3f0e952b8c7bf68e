namespace OvirtSpm.Guests.Libvirt;

/// <summary>The disks that version 1.1.0 recorded when a guest stopped.</summary>
/// <remarks>
/// That version recorded a disk that had a branch under its top volume or not at all, and kept the entries of earlier runs. A disk can
/// return to such earlier content, but only by losing the volume that was its top at the save.
/// </remarks>
/// <param name="entries">Content versions, each of which names the uppermost volume with data.</param>
/// <param name="savedAt">When the record was written, in Unix time.</param>
sealed class EarlierSave(IReadOnlyDictionary<Guid, string> entries, long savedAt)
{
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
            return entries.Values.Contains(content);
        }
        var savedTops = chain.Where(layer => layer.Slot is { } slot && slot.CreatedUnixSeconds <= savedAt
            && (layer.Uuid == top.Uuid || slot.TakenAt() >= savedAt));
        return savedTops.Any(saved => (entries.GetValueOrDefault(saved.Uuid) ?? entries.GetValueOrDefault(disk)) == content);
    }
}

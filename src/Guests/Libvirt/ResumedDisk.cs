namespace OvirtSpm.Guests.Libvirt;

/// <summary>A disk on which a guest's memory is to be restored.</summary>
/// <param name="SavedIds">The UUIDs in its element of the saved domain.</param>
sealed record ResumedDisk(VolumeInfo Top, IEnumerable<Guid> SavedIds)
{
    /// <remarks>
    /// Version 1.1.0 recorded a disk that had a branch under its top volume or not at all, and kept an earlier run's entry under the
    /// disk's id. A revert can bring back that earlier content, but not in the top volume itself.
    /// </remarks>
    /// <param name="recorded">The content versions at the end of the guest's runs.</param>
    /// <param name="hasDiskIds">False for a record of version 1.1.0.</param>
    /// <param name="content">The present content version, which names the uppermost volume with data.</param>
    public bool IsUnchanged(IReadOnlyDictionary<Guid, string> recorded, bool hasDiskIds, string content, DiskMap disks)
    {
        var matchesById = recorded.GetValueOrDefault(disks.AddressOf(Top)) == content;
        if (hasDiskIds)
        {
            return matchesById;
        }
        if (content.Contains(Top.Name, StringComparison.Ordinal))
        {
            return recorded.Values.Contains(content);
        }
        if (disks.TopsIn(Top.Slot!.Image).Count > 1)
        {
            return recorded.GetValueOrDefault(Top.Uuid) == content;
        }
        // The branch may have been deleted since the save.
        return matchesById && SavedIds.All(id => recorded.GetValueOrDefault(id, content) == content);
    }
}

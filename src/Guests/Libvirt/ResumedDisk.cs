namespace OvirtSpm.Guests.Libvirt;

/// <summary>A disk on which a guest's memory is to be restored.</summary>
/// <param name="SavedIds">The UUIDs in its element of the saved domain.</param>
sealed record ResumedDisk(VolumeInfo Top, IEnumerable<Guid> SavedIds)
{
    /// <remarks>
    /// Version 1.1.0 recorded a disk that had a branch under its top volume, and kept an earlier run's entry under the disk's id. A revert
    /// can bring back that earlier content, but not in the top volume itself.
    /// </remarks>
    /// <param name="recorded">The content versions at the end of the guest's runs.</param>
    /// <param name="content">The present content version, which names the uppermost volume with data.</param>
    public bool IsUnchanged(IReadOnlyDictionary<Guid, string> recorded, string content, DiskMap disks)
    {
        var formerKeys = SavedIds.Append(Top.Uuid).Where(id => disks.FindDisk(id) is null);
        var versions = formerKeys.Append(disks.AddressOf(Top)).Select(recorded.GetValueOrDefault).OfType<string>().ToHashSet();
        return versions.Contains(content) && (versions.Count == 1 || content.Contains(Top.Name, StringComparison.Ordinal));
    }
}

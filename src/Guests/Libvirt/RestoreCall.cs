using OvirtSpm.Guests.Saves;

namespace OvirtSpm.Guests.Libvirt;

/// <summary>G7: the hook's <c>restore</c> call, which comes before the <c>prepare</c> call of a saved guest.</summary>
sealed class RestoreCall(AttachmentService disks, DomainDisks poolDisks, DiskElements elements, ExitedGuests stop, SavedGuests saved)
{
    /// <returns>The saved domain's disk elements, with the chains that the disks have now.</returns>
    /// <exception cref="Refusal">A disk is gone, or may have changed since the save.</exception>
    public async Task<List<string>> CheckAsync(DomainXml domain, IReadOnlyList<PoolDisk> found)
    {
        disks.RefuseUnready(needsHostId: true);
        await stop.EndMissedRunAsync(LibvirtAddress.Of(domain.Uuid));
        var all = await disks.SettledAsync([.. found.SelectMany(disk => disk.Ids)], toWrite: false);
        var sources = saved.FindDisks(domain, found, all);
        await saved.RequireUnchangedAsync(domain, sources, all);
        var current = WithErrorPolicy(found.Where(disk => disk.Above > 0));
        foreach (var (disk, top, _) in sources.Where(one => one.Disk.Above == 0))
        {
            if (!disk.Xml.ReadOnly)
            {
                current.Add($"{elements.Current(disk, top!, all)}");
            }
            else if (IsOutdatedReader(disk, top!, all))
            {
                current.Add($"{elements.Relinked(disk.Xml, top!, all)}");
            }
        }
        return current;
    }

    /// <summary>G10: the guest does not see the error policy, so it may resume with another one than it was saved with.</summary>
    /// <returns>The corrected elements of those disks that lack it.</returns>
    public static List<string> WithErrorPolicy(IEnumerable<PoolDisk> found) =>
        [.. found.Select(disk => disk.Xml).Where(ErrorPolicy.NeedsCorrection).Select(disk => $"{ErrorPolicy.Corrected(disk)}")];

    bool IsOutdatedReader(PoolDisk disk, VolumeInfo top, IReadOnlyList<VolumeInfo> all)
    {
        var isActivatedByHand = !poolDisks.IsLinked(disk) && disk.Layers.First().Type != "network";
        return !isActivatedByHand && !SnapshotList.ChainOf(top, all).Select(layer => layer.Uuid).SequenceEqual(disk.Ids);
    }
}

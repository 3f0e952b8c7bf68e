namespace OvirtSpm.Storage.Block.Spm;

/// <summary>R40: the activation map entries of fenced boots, as seen by 'spm host forget'.</summary>
sealed class VoidEntries(SpmTerm term, Membership membership)
{
    /// <summary>Whether a host's map has entries that are still valid, or cannot be read.</summary>
    public async Task<bool> HasOthersAsync(int host) => !(await ActivationMaps.ReadAllAsync(term.Domain)).Of(host).IsIdle;

    /// <summary>Clears the entries of fenced boots. The caller must hold that host id, so that no node writes the map meanwhile.</summary>
    public async Task ClearAsync(int host)
    {
        var map = await StoredActivations.ReadAsync(term.Domain, host);
        foreach (var (index, part) in map.Parts.Index())
        {
            if (part.Sector is { IsIdle: false } sector && term.Volumes.Group.Tags.Contains(new FencedBoot(host, sector.Owner.BootId).Tag))
            {
                var write = map.Clear(index, membership.Identity.MapOwner, membership.Generation).Sector;
                await new FencedArea(term.Domain.Spm, term.Fence).WriteAsync(write.OffsetBytes, write.Bytes);
            }
        }
    }
}

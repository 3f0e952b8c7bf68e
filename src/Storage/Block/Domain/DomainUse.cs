namespace OvirtSpm.Storage.Block.Domain;

/// <summary>Refuses destructive operations on a domain that is in use.</summary>
sealed class DomainUse(StorageDomain domain, TimeProvider bootClock)
{
    readonly HostUse hosts = new(domain, domain.Uuid, bootClock);

    /// <inheritdoc cref="HostUse.RefuseWhenUsedAsync"/>
    /// <exception cref="Refusal">A host holds a host id, or has a volume active.</exception>
    public async Task RefuseWhenUsedAsync(string what, bool wait, CancellationToken stop, bool mayWait = true)
    {
        await hosts.RefuseWhenUsedAsync(what, wait, stop, mayWait);
        await RefuseActiveAsync(what);
    }

    /// <inheritdoc cref="HostUse.RefuseNewcomersAsync"/>
    /// <exception cref="Refusal">A host has joined in the meantime, or has a volume active.</exception>
    public async Task RefuseNewcomersAsync(string what, int own)
    {
        await hosts.RefuseNewcomersAsync(what, own);
        await RefuseActiveAsync(what);
    }

    /// <summary>Checks in the activation maps that no host has a volume active.</summary>
    /// <exception cref="Refusal">A host has a volume active, or its map cannot be read.</exception>
    async Task RefuseActiveAsync(string what)
    {
        if (domain is not PoolDomain pool)
        {
            return; // oVirt keeps no activation maps; a host with an active volume holds a host id
        }
        // Iterate over slots rather than volumes: a guest may still be writing to a volume that the metadata has lost.
        var table = await ActivationMaps.ReadAllAsync(pool);
        var names = domain.Group.LogicalVolumes.Select(lv => (lv.Name, VolumeTags.Parse(lv.Tags, out _).Slot)).ToLookup(lv => lv.Slot, lv => lv.Name);
        for (var slot = SlotGeometry.FirstSlot; slot <= SlotGeometry.LastSlot; slot++)
        {
            // R11: an unreadable map counts as listing every existing volume.
            if (table.UsersOf(slot).FirstOrDefault(user => user.Use != SlotUse.Unreadable || names.Contains(slot)) is { Host: > 0 } user)
            {
                var name = names[slot].FirstOrDefault() ?? $"of slot {slot}";
                throw Refusal.Conflict($"{domain.Lun.Path}: {what}: volume {name} is active on host id {user.Host}, or the activation map of that host cannot be read. Deactivate the volume first.");
            }
        }
    }
}

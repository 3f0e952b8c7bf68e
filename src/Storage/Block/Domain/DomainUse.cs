namespace OvirtSpm.Storage.Block.Domain;

/// <summary>Refuses what would pull a domain from under those who use it.</summary>
sealed class DomainUse(StorageDomain domain, TimeProvider bootClock)
{
    readonly HostUse hosts = new(domain, domain.Uuid, bootClock);

    /// <inheritdoc cref="HostUse.RefuseWhenUsedAsync"/>
    /// <exception cref="Refusal">Somebody holds a host id, or has a volume active.</exception>
    public async Task RefuseWhenUsedAsync(string what, bool wait, CancellationToken stop, bool mayWait = true)
    {
        await hosts.RefuseWhenUsedAsync(what, wait, stop, mayWait);
        await RefuseActiveAsync(what);
    }

    /// <inheritdoc cref="HostUse.RefuseNewcomersAsync"/>
    /// <exception cref="Refusal">Somebody came meanwhile, or has a volume active.</exception>
    public async Task RefuseNewcomersAsync(string what, int own)
    {
        await hosts.RefuseNewcomersAsync(what, own);
        await RefuseActiveAsync(what);
    }

    /// <summary>The maps alone: no host may have a volume active.</summary>
    /// <exception cref="Refusal">One has, or its map cannot be read.</exception>
    async Task RefuseActiveAsync(string what)
    {
        if (domain is not PoolDomain pool)
        {
            return; // oVirt keeps no maps: whoever has a volume active holds a host id
        }
        // Slot by slot, not volume by volume: a volume that the metadata have lost may still be written to.
        var table = await ActivationMaps.ReadAllAsync(pool);
        var names = domain.Group.LogicalVolumes.Select(lv => (lv.Name, VolumeTags.Parse(lv.Tags, out _).Slot)).ToLookup(lv => lv.Slot, lv => lv.Name);
        for (var slot = SlotGeometry.FirstSlot; slot <= SlotGeometry.LastSlot; slot++)
        {
            // R11: a map that cannot be read names every volume there is.
            if (table.UsersOf(slot).FirstOrDefault(user => user.Use != SlotUse.Unreadable || names.Contains(slot)) is { Host: > 0 } user)
            {
                var name = names[slot].FirstOrDefault() ?? $"of slot {slot}";
                throw Refusal.Conflict($"{domain.Lun.Path}: {what}: volume {name} is active on host id {user.Host}, or the activation map of that host cannot be read. Deactivate the volume first.");
            }
        }
    }
}

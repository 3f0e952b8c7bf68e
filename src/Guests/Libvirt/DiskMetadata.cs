using OvirtSpm.Coordination;

namespace OvirtSpm.Guests.Libvirt;

/// <summary>R52: keeps each <see cref="DriveEntry"/> of libvirt's domains current.</summary>
sealed class DiskMetadata(LiveHost host, DomainDisks poolDisks)
{
    readonly SemaphoreSlim writing = new(1);
    DateTime[] examined = [];

    /// <summary>Records the sources that users, libvirt or an earlier version have written since the last call.</summary>
    public async Task RecordAllAsync(params DomainScan[] scans)
    {
        var modified = Array.ConvertAll(scans, scan => scan.Modified);
        if (modified.SequenceEqual(examined))
        {
            return;
        }
        var outdated = scans.SelectMany(scan => scan.Read())
            .Where(domain => Unrecorded(domain, null).Any() || DriveEntry.Leftovers(domain).Any());
        foreach (var domain in outdated.Select(one => one.Uuid).Distinct())
        {
            try
            {
                await RecordAsync(domain);
            }
            catch (Refusal)
            {
                // The guest is migrating or has just stopped, so the next call tries again.
                modified = [];
            }
        }
        examined = modified;
    }

    /// <summary>Adds the missing entries to a running domain and to its definition, and removes those without a source.</summary>
    /// <param name="attached">The target of a drive that the user has just given a disk. Its entry is replaced.</param>
    public async Task RecordAsync(Guid domain, string? attached = null)
    {
        using var turn = await writing.EnterAsync();
        var current = await host.Libvirt.CurrentAsync($"{domain}");
        await WriteAsync(current, attached);
        if (current.IsRunning && await host.Libvirt.StoredAsync(domain) is { } stored)
        {
            await WriteAsync(stored, attached);
        }
    }

    static Guid? PresentIdOf(Guid uuid, IReadOnlyList<VolumeInfo> all)
    {
        if (all.FirstOrDefault(one => one.Uuid == uuid) is not { Slot: not null } volume)
        {
            return null;
        }
        var map = DiskMap.Of(all);
        return map.IdOf(volume) ?? (map.PartOf(volume) == DiskPart.Snapshot ? Guid.Empty : null);
    }

    /// <remarks>The sources that a user has written for a guest that is managed by hand stand for the volumes that they name.</remarks>
    IEnumerable<PoolDisk> Unrecorded(DomainXml domain, string? attached)
    {
        var found = poolDisks.Of(domain);
        return found.Where(disk => disk.Above == 0 && !poolDisks.IsLinked(disk) && DriveEntry.AppliesTo(disk.Xml))
            .Where(disk => disk.Xml.Target == attached || DriveEntry.DiskOf(disk.Xml) is null && !poolDisks.IsManagedByHand(domain, found));
    }

    async Task WriteAsync(DomainXml domain, string? attached)
    {
        var part = domain.IsRunning ? DomainPart.Running : DomainPart.Stored;
        foreach (var entry in DriveEntry.Leftovers(domain))
        {
            await host.Libvirt.SetMetadataAsync(domain.Uuid, part, entry, null);
        }
        IReadOnlyList<VolumeInfo>? all = null;
        foreach (var disk in Unrecorded(domain, attached))
        {
            if (PresentIdOf(disk.Ids.First(), all ??= await host.Volumes.ReadAsync()) is { } id)
            {
                await host.Libvirt.SetMetadataAsync(domain.Uuid, part, DriveEntry.NameOf(disk.Xml), DriveEntry.ContentFor(disk.Xml, id));
            }
        }
    }
}

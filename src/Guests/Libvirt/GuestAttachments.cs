namespace OvirtSpm.Guests.Libvirt;

/// <summary>Attaches disks for a libvirt guest, at its start or while it runs, and watches that guest.</summary>
sealed class GuestAttachments(AttachmentService disks, DomainDisks poolDisks, GuestDoubles doubles)
{
    readonly LiveHost host = disks.Host;

    /// <exception cref="Refusal">An element does not match the pool, or its disk may be the outdated one of two.</exception>
    public async Task<List<VerifiedDisk>> VerifyAsync(
        DomainXml domain, IReadOnlyList<PoolDisk> found, IReadOnlyList<VolumeInfo> all, bool isIncoming)
    {
        var verified = found.Select(disk => new VerifiedDisk(disk, DomainDisks.Verify(domain, disk, all))).ToList();
        if (isIncoming)
        {
            return verified;
        }
        var map = DiskMap.Of(all);
        foreach (var top in verified.Select(disk => disk.Top).Distinct())
        {
            await doubles.RefuseMarkedAsync(map.AddressOf(top), top.Alias);
        }
        return verified;
    }

    public async Task<Attachment> AttachAsync(DomainXml domain, VerifiedDisk verified, IReadOnlyList<VolumeInfo> all, bool isIncoming)
    {
        var disk = verified.Disk;
        var top = verified.Top;
        if (poolDisks.IsLinked(disk))
        {
            DomainDisks.VerifyOptions(domain, disk, top, host.Volumes.Present(top));
        }
        var isCoveredTemplate = disk.Above > 0 && top.Slot!.Role == VolumeRole.Shared;
        var readOnly = disk.Xml.ReadOnly || isCoveredTemplate;
        var order = new AttachOrder(DiskMap.Of(all).AddressOf(top), LibvirtAddress.Of(domain.Uuid), readOnly, isIncoming)
        {
            GuestName = domain.Name,
            Route = RouteOf(disk),
            Link = disk.PermanentLink,
        };
        var attachment = await disks.AttachAsync(order, verified.Chain);
        RequirePaths(domain, verified);
        host.AdmitToSockets(verified.Chain);
        return attachment;
    }

    /// <summary>Attaches a disk that was activated as a copy target. If its guest has stopped since, the loop detaches it.</summary>
    public async Task AdoptAsync(Guid domain, string? name, VolumeInfo top)
    {
        if (host.Find(top.Uuid) is not { ReadOnly: false })
        {
            return;
        }
        var id = DiskMap.Of(await host.Volumes.ReadAsync()).AddressOf(top);
        var guest = LibvirtAddress.Of(domain);
        using var held = await disks.List.LockAsync(id);
        var others = disks.List.All.FindAll(one => one.Disk == id);
        if (others.TrueForAll(one => one.Guest.Length == 0))
        {
            var link = others.FirstOrDefault()?.Link;
            disks.List.Put(new Attachment(id, top.Uuid, guest, AttachmentState.Writer) { GuestName = name, Link = link });
            others.ForEach(disks.List.Remove);
        }
        Watch(guest, name ?? $"{domain}").RefreshDisks();
    }

    public GuestWatch Watch(string guest, string name)
    {
        if (host.Guests.At(guest).Watch is null)
        {
            var isTaken = host.Guests.Watches().Any(other => other.Asked.Name == name);
            host.Guests.Watch(new WatchGuestRequest(guest, isTaken ? $"{name}.{LibvirtAddress.DomainOf(guest)}" : name));
        }
        return host.Guests.At(guest).Watch ?? throw Refusal.Unavailable($"guest '{name}' has stopped meanwhile.");
    }

    DataRoute RouteOf(PoolDisk disk)
    {
        var top = disk.Layers.First();
        if (top.Type == "network")
        {
            return DataRoute.Socket;
        }
        // Only these paths lead through the device-mapper map that can hold I/O. A volume's own map would bypass it.
        var canHoldWrites = poolDisks.IsLinked(disk) || top.Path.EndsWith("-spm", StringComparison.Ordinal);
        return canHoldWrites ? DataRoute.Managed : DataRoute.Default;
    }

    /// <summary>Each path that QEMU will open must lead to its volume. The element may omit the lower layers, which have links.</summary>
    void RequirePaths(DomainXml domain, VerifiedDisk verified)
    {
        var layers = verified.Disk.Layers.ToList();
        foreach (var (depth, volume) in verified.Chain.Index())
        {
            var path = depth < layers.Count ? layers[depth].Path : host.Links.PathOf(volume.Name);
            if (host.VolumeAt(path) != volume.Uuid)
            {
                var problem = $"needs {path}, but this host has that volume at {host.Volumes.Present(volume).Path}";
                throw DomainDisks.Outdated(domain, verified.Disk, verified.Top, problem);
            }
        }
    }
}

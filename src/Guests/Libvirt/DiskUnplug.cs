using OvirtSpm.Guests.Requests;

namespace OvirtSpm.Guests.Libvirt;

/// <summary><c>spm guest detach</c>: removes a disk from a guest. <see cref="GuestFollower"/> detaches it when QEMU closes it.</summary>
sealed class DiskUnplug(
    AttachmentService disks, DomainDisks poolDisks, DiskMetadata metadata, PlugLock plugging, GuestDefinitions definitions)
{
    readonly LiveHost host = disks.Host;

    /// <exception cref="Refusal">The running guest has not released the disk.</exception>
    public async Task<PlugDiskReply> RunAsync(UnplugDiskRequest request)
    {
        var warnings = await definitions.RefreshAsync(request.Domain);
        var all = await host.Volumes.ReadAsync();
        var typed = (request.Disk ?? "").Trim();
        var live = await host.Libvirt.CurrentAsync(request.Domain ?? "");
        var stored = await host.Libvirt.StoredAsync(live.Uuid);
        var find = FinderOf(typed, live.Disks.Concat(stored?.Disks ?? []), all);
        var plugged = find(live);
        var defined = stored is null ? null : find(stored);
        var found = plugged ?? defined
            ?? throw Refusal.NotFound($"domain '{live.Name}' has no disk '{typed}' of this pool. 'virsh domblklist' shows its disks.");
        if (found.Above > 0)
        {
            throw Refusal.Conflict($"{found.Xml.Target} has an external snapshot. {DomainDisks.MergeAdvice(live, found)}");
        }
        if (await host.Libvirt.HasManagedSaveAsync(live.Uuid))
        {
            throw Refusal.Conflict($"domain '{live.Name}' is saved, and needs the disk to resume. Start it first.");
        }

        var removed = new PlugDiskReply(live.Name, found.Xml.Target, Live: false);
        if (defined is not null)
        {
            await host.Libvirt.DetachAsync(live.Uuid, DomainPart.Stored, defined.Xml);
        }
        if (stored is not null)
        {
            await definitions.FollowAsync(removed);
        }
        if (live.IsRunning && plugged is not null)
        {
            await HotUnplugAsync(live, plugged.Xml, find);
        }
        if (stored is null)
        {
            await definitions.FollowAsync(removed);
        }
        if (found.Names is not [] && !poolDisks.IsLinked(found))
        {
            await metadata.RecordAsync(live.Uuid);
        }
        return removed with { Warnings = warnings };
    }

    /// <summary>A snapshot that is also below another of the guest's disks stays open, so no poll shows that it was unplugged.</summary>
    /// <remarks>Call this with the <see cref="PlugLock"/>.</remarks>
    public async Task ReleaseBackingLayersAsync(string domain)
    {
        var running = await host.Libvirt.CurrentAsync(domain);
        var all = await host.Volumes.ReadAsync();
        var map = DiskMap.Of(all);
        var tops = poolDisks.Of(running).Select(disk => disk.TopIn(map)).OfType<VolumeInfo>().ToList();
        var below = tops.SelectMany(top => SnapshotList.ChainOf(top, all)).Select(layer => layer.Uuid).Except(tops.Select(top => top.Uuid));
        var readers = disks.List.All.FindAll(one => one.Guest == LibvirtAddress.Of(running.Uuid) && one.State == AttachmentState.Reader);
        foreach (var reader in readers.IntersectBy(below, one => one.Volume))
        {
            await disks.DetachAsync(reader);
        }
    }

    /// <param name="typed">A disk of the pool, or else the target of a drive.</param>
    Func<DomainXml, PoolDisk?> FinderOf(string typed, IEnumerable<DomainDisk> drives, IReadOnlyList<VolumeInfo> all)
    {
        var isTarget = drives.Any(drive => drive.Target == typed) && all.All(volume => volume.Alias != typed);
        if (isTarget)
        {
            return domain => poolDisks.Of(domain).FirstOrDefault(disk => disk.Xml.Target == typed) ?? MediumIn(domain, typed);
        }
        var top = VolumeLookup.FindDisk(typed, all);
        return domain => poolDisks.Find(domain, top, DiskMap.Of(all));
    }

    /// <summary>A CD outside the pool can be ejected too, because it may keep its guest from migrating.</summary>
    static PoolDisk? MediumIn(DomainXml domain, string target) =>
        domain.Disks.FirstOrDefault(disk => disk is { IsCdrom: true, Layers: not [] } && disk.Target == target) is { } drive
            ? new(drive, Above: 0, Names: []) : null;

    async Task HotUnplugAsync(DomainXml live, DomainDisk drive, Func<DomainXml, PoolDisk?> find)
    {
        await host.Libvirt.DetachAsync(live.Uuid, DomainPart.Running, drive);
        // libvirt reports success after 5 s, whether or not the guest has reacted.
        if (find(await host.Libvirt.CurrentAsync($"{live.Uuid}")) is not null)
        {
            throw Refusal.Conflict($"the guest has not released {drive.Target} yet. The disk was removed from its definition, "
                + "and is detached when the guest releases it or stops.");
        }
        await plugging.RunAsync(() => ReleaseBackingLayersAsync($"{live.Uuid}"));
    }
}

using System.Xml.Linq;

namespace OvirtSpm.Guests.Libvirt;

/// <summary>Gives libvirt's stored definitions the present paths of their disks, after a move or a live task.</summary>
sealed class Relinking(
    AttachmentService disks, DomainDisks poolDisks, DiskElements elements, DiskMetadata metadata, GuestAttachments attachments)
{
    static readonly TimeSpan EditTimeout = TimeSpan.FromSeconds(10);

    readonly LiveHost host = disks.Host;

    /// <summary>Replaces the elements that name a disk by its path in another storage domain.</summary>
    public async Task FollowMoveAsync(MovedDiskRequest request)
    {
        disks.RefuseUnready(needsHostId: false);
        var all = await host.Volumes.ReadAsync();
        var top = VolumeLookup.Find(request.Disk ?? "", all);
        if (request.Guest is { } running)
        {
            await attachments.AdoptAsync(running, request.GuestName, top);
        }
        try
        {
            await RelinkAllAsync(top, all).WaitAsync(EditTimeout, host.Clock);
        }
        catch (Exception failed) when (failed is Refusal or TimeoutException or UnauthorizedAccessException)
        {
            var problem = $"libvirt may still use the former path of {top.Alias ?? top.Name}; run 'spm guest attach': {failed.Message}";
            if (request.Guest is null)
            {
                throw Refusal.Unavailable(problem);
            }
            host.Log.Warn(problem);
        }
    }

    /// <summary>Restores a definition's permanent paths, where libvirt writes volume paths after a snapshot or commit.</summary>
    public async Task FollowTaskAsync(string guest)
    {
        try
        {
            if (LibvirtAddress.DomainOf(guest) is { } domain)
            {
                await RestorePathsAsync(domain).WaitAsync(EditTimeout, host.Clock);
            }
            disks.PruneLinks();
        }
        catch (Exception failed) when (failed is Refusal or TimeoutException)
        {
            host.Log.Warn($"the definition of {guest} still names volumes, and may need 'spm guest attach': {failed.Message}");
        }
    }

    async Task RelinkAllAsync(VolumeInfo top, IReadOnlyList<VolumeInfo> all)
    {
        var map = DiskMap.Of(all);
        bool Follows(DomainDisk disk) => MovedDisk.IsFollowedBy(disk, top, map);

        // Scan libvirt's files to select the candidates, because a virsh call for each of hundreds of domains would take too long.
        var definitions = LibvirtFiles.In(LibvirtFiles.DefinitionFolder(host.Libvirt.Root), "*.xml");
        foreach (var domain in definitions.Where(domain => domain.Disks.Any(Follows)))
        {
            if (await host.Libvirt.StoredAsync(domain.Uuid) is not { } stored)
            {
                continue;
            }
            foreach (var disk in stored.Disks.Where(Follows))
            {
                await StoreAsync(stored, MovedElement(stored, disk, top, all));
            }
            if (host.Volumes.Present(top).IsSocket)
            {
                await metadata.RecordAsync(stored.Uuid);
            }
            // R63: a revert would put the former path back, and fail.
            await host.Libvirt.UpdateSnapshotsAsync(
                stored.Uuid, disk => Follows(disk) ? DiskElements.Renewed(disk, elements.Element(top, all, disk.ReadOnly)) : null);
        }
    }

    XElement MovedElement(DomainXml stored, DomainDisk disk, VolumeInfo top, IReadOnlyList<VolumeInfo> all)
    {
        // A registered guest gets the element that its next start would give it, so that the change is not taken for an edit.
        if (PortableXml.RevisionOf(stored) is not null)
        {
            return elements.Render(disk, top, all);
        }
        return DiskElements.Renewed(disk, elements.Element(top, all, disk.ReadOnly));
    }

    async Task RestorePathsAsync(Guid domain)
    {
        if (await host.Libvirt.StoredAsync(domain) is not { } stored)
        {
            // A transient domain no longer exists if its guest has stopped during the task.
            await metadata.RecordAsync(domain).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return;
        }
        var all = await host.Volumes.ReadAsync();
        var found = poolDisks.Of(stored);
        var uncovered = found.Where(disk => disk.Above == 0).ToList();
        await RestoreWritersAsync(stored, uncovered.FindAll(disk => !disk.Xml.ReadOnly && poolDisks.IsLinked(disk)), all);
        await RestoreReadersAsync(stored, uncovered.FindAll(disk => disk.Xml is { ReadOnly: true, IsCdrom: false }), all);
        if (!found.All(poolDisks.IsLinked))
        {
            await metadata.RecordAsync(domain);
        }
    }

    async Task RestoreWritersAsync(DomainXml stored, List<PoolDisk> writers, IReadOnlyList<VolumeInfo> all)
    {
        foreach (var disk in writers)
        {
            var hasOnlyPermanentPath = disk.Names is [{ IsDisk: true }] && !disk.Xml.IsTerminated;
            if (!hasOnlyPermanentPath && disk.TopIn(DiskMap.Of(all)) is { } top)
            {
                await StoreAsync(stored, elements.Current(disk, top, all));
            }
        }
    }

    /// <summary>libvirt also rewrites a disk that is writable now, but read-only from the next start on.</summary>
    async Task RestoreReadersAsync(DomainXml stored, List<PoolDisk> readers, IReadOnlyList<VolumeInfo> all)
    {
        if (readers is [])
        {
            return;
        }
        var map = DiskMap.Of(all);
        var running = await host.Libvirt.CurrentAsync($"{stored.Uuid}");
        var written = poolDisks.Of(running).Where(disk => !disk.Xml.ReadOnly).Select(disk => disk.TopIn(map)).ToList();
        foreach (var disk in readers)
        {
            if (disk.TopIn(map) is { } top && written.Contains(top))
            {
                await StoreAsync(stored, elements.Relinked(disk.Xml, top, all));
            }
        }
    }

    Task StoreAsync(DomainXml stored, XElement disk) => host.Libvirt.UpdateAsync(stored.Uuid, DomainPart.Stored, disk);
}

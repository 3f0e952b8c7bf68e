using OvirtSpm.Guests.Attachments;

namespace OvirtSpm.Guests.Libvirt;

// The checks and attachments for a domain that starts, migrates in or is restored.
sealed partial class LibvirtGuests
{
    /// <returns>The saved domain's disk elements, with the chains that the disks have now.</returns>
    async Task<List<string>> RestoreAsync(DomainXml domain, IReadOnlyList<PoolDisk> found)
    {
        disks.RefuseUnready(needsHostId: true);
        var guest = LibvirtAddress.Of(domain.Uuid);
        // The node may have missed that the guest stopped, so end its previous run now.
        if (disks.List.All.FindAll(one => one.Guest == guest && !one.HasEnded) is [_, ..] own && own.TrueForAll(HasExited))
        {
            await EndAsync(guest, own);
        }
        var all = await disks.SettledAsync([.. found.SelectMany(disk => disk.Ids)], toWrite: false);
        var sources = saved.FindDisks(domain, found, all);
        await saved.RequireUnchangedAsync(domain, sources, all);
        var byMode = sources.ToLookup(one => one.Disk.Xml.ReadOnly, one => (one.Disk, Top: one.Top!));
        var (writable, readOnly) = (byMode[false], byMode[true]);
        return
        [
            .. writable.Where(one => one.Disk.Above == 0).Select(one => $"{editor.Current(one.Disk, one.Top, all)}"),
            .. from one in readOnly
               where one.Disk.Above == 0 && (poolDisks.IsLinked(one.Disk) || one.Disk.Layers.First().Type == "network")
               where !SnapshotList.ChainOf(one.Top, all).Select(layer => layer.Uuid).SequenceEqual(one.Disk.Ids)
               select $"{editor.Relinked(one.Disk.Xml, one.Top, all)}",
        ];
    }

    Task ConvertEarlierSavesAsync()
    {
        var saves = new Lazy<List<DomainXml>>(() => host.Libvirt.CanReadFiles ? LibvirtFiles.Saved(host.Libvirt.Root) : []);
        return saved.ConvertEarlierRecordsAsync((guest, all) => saves.Value.Where(domain => domain.Uuid == guest)
            .SelectMany(domain => saved.FindDisks(domain, poolDisks.Of(domain).Where(disk => disk.Xml.ReadOnly), all))
            .Select(one => one.Top).OfType<VolumeInfo>());
    }

    /// <returns>The step that a registered guest needs next.</returns>
    async Task<DefinitionAction?> PrepareAsync(DomainXml domain, IReadOnlyList<PoolDisk> found)
    {
        var incoming = migrating.TryGetValue(domain.Uuid, out var noted) && host.Clock.GetElapsedTime(noted) < MigrateNoteLasts;
        if (poolDisks.IsManagedByHand(domain, found))
        {
            // This guest is activated, watched and migrated manually, so only check that its disks are current.
            var volumes = await host.Volumes.ReadAsync();
            await VerifyAsync(domain, found, volumes, incoming);
            return definitions.MayBeRegistered(domain, volumes) ? DefinitionAction.Begin : null;
        }
        disks.RefuseUnready(needsHostId: true);
        var all = await disks.SettledAsync([.. found.SelectMany(disk => disk.Ids)], toWrite: !incoming);
        var byTop = await VerifyAsync(domain, found, all, incoming);
        if (byTop.FirstOrDefault(same => same.Count() > 1 && same.Any(disk => !disk.Xml.ReadOnly)) is { } twice)
        {
            throw Refusal.Conflict($"{string.Join(" and ", twice.Select(disk => disk.Xml.Target))} of domain '{domain.Name}' are the same "
                + "disk. Remove one of them with 'virsh detach-disk'.");
        }
        saved.Begin(domain);
        var next = DefinitionAction.Begin;
        foreach (var disk in found)
        {
            next = await AttachAsync(domain, disk, all, incoming) is { State: AttachmentState.Incoming } ? DefinitionAction.Arrive : next;
        }
        migrating.TryRemove(domain.Uuid, out _);
        Watch(LibvirtAddress.Of(domain.Uuid), domain.Name);
        return definitions.MayBeRegistered(domain, all) ? next : null;
    }

    /// <returns>The domain's disks by their top volumes.</returns>
    async Task<ILookup<VolumeInfo, PoolDisk>> VerifyAsync(
        DomainXml domain, IReadOnlyList<PoolDisk> found, IReadOnlyList<VolumeInfo> all, bool incoming)
    {
        var (byTop, map) = (found.ToLookup(disk => DomainDisks.Verify(domain, disk, all)[0]), DiskMap.Of(all));
        foreach (var top in byTop.Where(_ => !incoming).Select(same => same.Key))
        {
            await definitions.Doubles.RefuseMarkedAsync(map.AddressOf(top), top.Alias);
        }
        return byTop;
    }

    async Task<Attachment> AttachAsync(DomainXml domain, PoolDisk disk, IReadOnlyList<VolumeInfo> all, bool incoming)
    {
        var chain = DomainDisks.Verify(domain, disk, all);
        var (top, layers) = (chain[0], disk.Layers.ToList());
        if (poolDisks.IsLinked(disk))
        {
            DomainDisks.VerifyOptions(domain, disk, top, host.Volumes.Present(top));
        }
        var readOnly = disk.Xml.ReadOnly || disk.Above > 0 && top.Slot!.Role == VolumeRole.Shared;
        var depth = disk.Names.ToList().FindIndex(name => name is (_, true));
        var attachment = await disks.AttachAsync(
            new AttachOrder(DiskMap.Of(all).AddressOf(top), LibvirtAddress.Of(domain.Uuid), readOnly, incoming)
            {
                GuestName = domain.Name,
                // Use the managed route only if the path leads through the device-mapper map that can hold I/O; a volume's own map would
                // bypass it.
                Route = layers[0].Type == "network" ? DataRoute.Socket
                    : poolDisks.IsLinked(disk) || layers[0].Path.EndsWith("-spm", StringComparison.Ordinal) ? DataRoute.Managed
                    : DataRoute.Default,
                Link = depth < 0 ? null : (Path.GetFileName(layers[depth].Path), depth),
            },
            chain);
        var paths = layers.Select(layer => layer.Path).Concat(chain.Skip(layers.Count).Select(volume => host.Links.PathOf(volume.Name)));
        if (paths.Zip(chain).FirstOrDefault(one => host.VolumeAt(one.First) != one.Second.Uuid) is ({ } path, var volume))
        {
            throw DomainDisks.Outdated(
                domain, disk, top, $"needs {path}, but this host has that volume at {host.Volumes.Present(volume).Path}");
        }
        host.AdmitToSockets(chain);
        return attachment;
    }
}

using OvirtSpm.DataPath.Disks;
using OvirtSpm.VolumeOps.Live;

namespace OvirtSpm.Storage.Block.Activation;

/// <summary>Activates a disk on this host: the volume itself, and its backing chain read-only.</summary>
/// <remarks>
/// Layers are activated from the base up, so that a merge or deletion sees this host's map entries before the leaf is served. The chain is
/// then read again, because it may have been merged in the meantime.
/// </remarks>
sealed class ChainActivator(PoolDomain domain, VolumeActivator activator, TimeProvider clock)
{
    /// <summary>How long a deactivation waits for clients to close the volume, so that it can directly follow a guest's shutdown.</summary>
    public static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(2);

    readonly SemaphoreSlim changing = new(1);

    /// <summary>Volumes active only because one above them is.</summary>
    readonly HashSet<Guid> below = [];

    /// <summary>Parents found active without their disk at startup. The previous process may have died partway through a chain.</summary>
    readonly HashSet<Guid> orphans = [];

    /// <summary>Returns the names of the watched guests that use a volume as a disk.</summary>
    public Func<Guid, IReadOnlyList<string>> GuestsWith { get; init; } = _ => [];

    /// <param name="exclusive">
    /// Applies only to the top volume. Its backing volumes are read-only, and may be shared with other disks.
    /// </param>
    /// <param name="incoming">G4: the disk's writes are held until its guest has migrated to this host.</param>
    public async Task<ActivateVolumeReply> ActivateAsync(
        string reference, bool readOnly, bool exclusive = false, bool incoming = false, DataRoute route = DataRoute.Default)
    {
        using var turn = await changing.EnterAsync();
        var view = await LunReader.SettledViewAsync(domain, clock, reference);
        var chain = Chain(view, reference);
        foreach (var layer in chain)
        {
            domain.Devices.RequirePaths(view.Group, layer.Name, $"volume {layer.Name} cannot be used");
            if (await view.HeaderFaultAsync(layer) is { } fault)
            {
                throw Refusal.Conflict($"volume {layer.Name} cannot be used: {fault}.");
            }
        }
        RefuseFormerUsers(chain, isWritable: !readOnly || incoming);
        orphans.Remove(chain[0].Uuid);
        await AdoptOrphansAsync(chain);
        var added = new List<Guid>();
        try
        {
            foreach (var layer in chain.Skip(1).Reverse())
            {
                if (activator.Find(layer.Uuid) is null)
                {
                    added.Add(layer.Uuid);
                    below.Add(layer.Uuid);
                    activator.Exporter.SetExplicit(layer.Uuid, false);
                }
                await activator.ActivateAsync(layer.Name, readOnly: true, route: route, before: view);
            }
            var isNew = activator.Find(chain[0].Uuid) is null;
            var active = await activator.ActivateAsync(
                chain[0].Name, readOnly, exclusive, incoming && route == DataRoute.Default ? DataRoute.Socket : route, incoming, view);
            if (isNew)
            {
                added.Insert(0, active.Volume);
            }
            // Reread the chain: it may have been merged, or marked (G1), before the map entries were written.
            var settled = await LunReader.SettledViewAsync(domain, clock, chain[0].Name);
            if (!Chain(settled, chain[0].Name).Select(v => v.Uuid).SequenceEqual(chain.Select(v => v.Uuid)))
            {
                throw Refusal.Conflict($"the chain of volume {chain[0].Name} changed while it was being activated; try again.");
            }
            if (incoming)
            {
                await activator.Modes.StandByAsync(active.Volume, holdsReads: false);
            }
            below.Remove(active.Volume);
            activator.Exporter.SetExplicit(active.Volume, readOnly && !incoming);
            return Describe(active, chain, incoming);
        }
        catch
        {
            await ReleaseAsync(added);
            throw;
        }
    }

    /// <summary>
    /// R10: a QEMU that has lost a volume also reconnects while it is read-only, and writes as soon as a merge makes it writable. Only the
    /// former users of a writable top may return, which <see cref="VolumeActivator"/> decides. A template never becomes writable.
    /// </summary>
    void RefuseFormerUsers(IReadOnlyList<VolumeInfo> chain, bool isWritable)
    {
        var returning = isWritable ? activator.Exporter.FormerUsers(chain[0].Uuid) : [];
        foreach (var layer in chain.Where(layer => layer.Slot?.Role != VolumeRole.Shared && activator.Find(layer.Uuid) is null))
        {
            if (activator.Exporter.FormerUsers(layer.Uuid).Except(returning).ToList() is [_, ..] programs)
            {
                throw VolumeActivator.Taken(layer, programs);
            }
        }
    }

    /// <summary>Deactivates a volume, and the backing volumes that were activated for it and that no other active disk needs.</summary>
    /// <param name="force">Deactivate even if a guest or program has the volume open. Its I/O then fails.</param>
    public async Task DeactivateAsync(Guid volume, int? slot, bool force = false)
    {
        using var turn = await changing.EnterAsync();
        var view = await LunReader.AroundAsync(domain, [volume, .. ActiveOrPostponed()]);
        var chains = ActiveChains(view);
        if (chains.FirstOrDefault(chain => chain[0].Uuid != volume && chain.Any(layer => layer.Uuid == volume)) is { } user)
        {
            if (activator.Find(volume) is { ReadOnly: true } parent && !below.Contains(volume))
            {
                await KeepAsParentAsync(parent, chains, user[0]);
                return;
            }
            throw Refusal.Conflict($"volume {volume} is a parent of {user[0].Name}, which is active here; deactivate that one first.");
        }
        if (!force && activator.Find(volume) is { Export.IsClosed: false } there
            && await there.Served.UsersAsync(CloseTimeout) is { Count: > 0 } programs)
        {
            throw Refusal.Conflict(InUseMessage(volume, view.Find(volume)?.Alias, programs));
        }
        var top = activator.Find(volume);
        if (top is { ReadOnly: true, Export.IsYielded: false })
        {
            // R10: an incoming disk and a snapshot announce writes, so a QEMU that loses one may have opened it for writing.
            top.Served.DenyWriting(writersOnly: view.Find(volume)?.Slot?.Role != VolumeRole.Internal);
        }
        await activator.DeactivateAsync(volume, slot, force);
        activator.Exporter.SetExplicit(volume, false);
        orphans.Remove(volume);
        if (view.Find(volume) is { } disk && ImageChain.Of(disk, view.Find) is ImageChain.Whole { Volumes: var own })
        {
            await AdoptOrphansAsync(own);
            // If the disk was not active, release only idle layers: after a merge, a guest may be running on its parent.
            var open = chains.Exists(chain => chain[0].Uuid == volume) ? [] : await InUseAsync(own);
            var needed = chains.Where(chain => chain[0].Uuid != volume && !below.Contains(chain[0].Uuid)).SelectMany(chain => chain.Select(layer => layer.Uuid)).ToHashSet();
            var parents = own.Skip(1).Select(layer => layer.Uuid).Where(below.Contains).Except(needed).Except(open).ToList();
            // The users of a mapped device are not known.
            if (top is { Export.OutlivesNode: false })
            {
                DenyStrangers(top, own.Skip(1), parents);
            }
            await ReleaseAsync(parents, force);
        }
    }

    /// <summary>The volumes that were activated explicitly, rather than only as backing volumes.</summary>
    public async Task<IReadOnlyList<Guid>> DisksAsync()
    {
        using var turn = await changing.EnterAsync();
        return [.. activator.Active.Select(active => active.Volume).Except(below)];
    }

    /// <summary>Changes a volume's role and access mode while its guest is running.</summary>
    public async Task SetAccessAsync(Guid volume, LayerUse use)
    {
        using var turn = await changing.EnterAsync();
        await (use == LayerUse.Yielded ? activator.Modes.StandByAsync(volume, holdsReads: true) : Task.CompletedTask);
        await activator.Modes.SetAccessAsync(
            volume, readOnly: use is LayerUse.Below or LayerUse.Yielded, alone: use == LayerUse.Target);
        _ = use is LayerUse.Top or LayerUse.Yielded ? below.Remove(volume) : below.Add(volume);
        activator.Exporter.SetExplicit(volume, false);
    }

    /// <summary>Deactivates one volume that a running guest has closed. Its backing volumes stay active.</summary>
    /// <param name="formerChild">
    /// If given, the volume stays active if it was activated explicitly, or is the parent of an active volume other than this child.
    /// </param>
    public async Task CloseAsync(Guid volume, Guid? formerChild)
    {
        using var turn = await changing.EnterAsync();
        if (formerChild is null || below.Contains(volume) && !ActiveChains(await LunReader.ViewAsync(domain)).Exists(chain => chain[0].Parent == volume && chain[0].Uuid != formerChild))
        {
            await ReleaseAsync([volume]);
        }
        else if (activator.Find(formerChild.Value) is { } child)
        {
            activator.Find(volume)?.Served.ForgetAbsentUsersOf(child.Served);
        }
    }

    /// <summary>R10: a QEMU with the options from before a snapshot takes a parent for the disk, and could write after a merge.</summary>
    void DenyStrangers(ActiveVolume top, IEnumerable<VolumeInfo> parents, List<Guid> closing)
    {
        foreach (var parent in parents)
        {
            var (served, isClosing) = (activator.Find(parent.Uuid)?.Served, closing.Contains(parent.Uuid));
            served?.ForgetUsersOf(top.Served, isClosing);
            if (isClosing && parent.Slot?.Role != VolumeRole.Shared)
            {
                served?.DenyWriting(writersOnly: false);
            }
        }
    }

    /// <summary>Drops the explicit activation of a backing volume. Its socket stays open, so not even force removes a reader.</summary>
    async Task KeepAsParentAsync(ActiveVolume parent, List<IReadOnlyList<VolumeInfo>> chains, VolumeInfo above)
    {
        if (await DirectReadersAsync(parent, chains) is [_, ..] readers)
        {
            throw Refusal.Conflict($"volume {parent.Volume} is in use on this host by {string.Join(", ", readers)}. Stop that first: it "
                + $"cannot be disconnected while '{above.Alias ?? above.Name}' is active here.");
        }
        below.Add(parent.Volume);
        activator.Exporter.SetExplicit(parent.Volume, false);
        DenyStrangers(parent, chains.Find(chain => chain[0].Uuid == parent.Volume)?.Skip(1) ?? [], closing: []);
    }

    /// <summary>The programs that have a parent's socket open without a volume above it. They would lose it with the last one.</summary>
    async Task<List<string>> DirectReadersAsync(ActiveVolume parent, List<IReadOnlyList<VolumeInfo>> chains)
    {
        // The users of a mapped device are not known.
        List<string> readers = parent.Export.OutlivesNode ? [] : [.. await parent.Served.UsersAsync(TimeSpan.Zero)];
        foreach (var child in chains.Where(chain => chain[0].Parent == parent.Volume).Select(chain => activator.Find(chain[0].Uuid)))
        {
            readers = child is { Export.OutlivesNode: false } ? [.. readers.Except(await child.Served.UsersAsync(TimeSpan.Zero))] : [];
        }
        return readers;
    }

    string InUseMessage(Guid volume, string? alias, IReadOnlyList<string> programs)
    {
        var guests = GuestsWith(volume);
        var users = string.Join(", ", guests.Count > 0 ? guests.Select(guest => $"guest '{guest}'") : programs);
        return $"volume {volume}{(alias is null ? "" : $" ('{alias}')")} is in use on this host by {users}. Stop that first. "
            + "'spm volume deactivate --force' disconnects the disk from it, and any data it has not written yet is lost.";
    }

    /// <summary>Completes deactivations that were interrupted by a storage failure.</summary>
    /// <remarks>
    /// The last write of a deactivation may clear the map entry and still report an error. The volume could then be deleted before the
    /// caller retries, and this node would keep its slot in use until it restarts.
    /// </remarks>
    public async Task EndDeactivationsAsync()
    {
        foreach (var there in activator.Active.Where(active => active.Export.IsClosed))
        {
            try
            {
                await DeactivateAsync(there.Volume, there.Slot);
            }
            catch (Exception later) when (later is Refusal or IOException)
            {
                // Writes are still in flight, or the storage is still unavailable. The next call retries.
            }
        }
    }

    /// <summary>Rebuilds the state after a restart. A backing volume was activated with its disk, unless it is marked explicit.</summary>
    public async Task RestoredAsync()
    {
        if (activator.Active.All(active => !active.ReadOnly))
        {
            return;
        }
        using var turn = await changing.EnterAsync();
        var view = await LunReader.ViewAsync(domain);
        foreach (var layer in ActiveChains(view).SelectMany(chain => chain.Skip(1)))
        {
            below.Add(layer.Uuid);
        }
        orphans.UnionWith(activator.Active.Where(active => active.ReadOnly).Select(active => active.Volume)
            .Intersect(view.Volumes.Select(volume => volume.Parent)).Except(below));
        below.RemoveWhere(activator.Exporter.IsExplicit);
        orphans.RemoveWhere(activator.Exporter.IsExplicit);
    }

    /// <summary>
    /// Treats the chain's orphans as its backing volumes, so that repeating an interrupted command completes it. An orphan that is in use
    /// counts as explicitly activated.
    /// </summary>
    async Task AdoptOrphansAsync(IReadOnlyList<VolumeInfo> chain)
    {
        var found = chain.Skip(1).Where(layer => orphans.Remove(layer.Uuid) && activator.Find(layer.Uuid) is not null).ToList();
        below.UnionWith(found.Select(layer => layer.Uuid).Except(await InUseAsync(found)));
    }

    async Task<List<Guid>> InUseAsync(IEnumerable<VolumeInfo> layers)
    {
        List<Guid> used = [];
        foreach (var there in layers.Select(layer => activator.Find(layer.Uuid)).OfType<ActiveVolume>())
        {
            if (!there.ReadOnly || await there.Served.UsersAsync(TimeSpan.Zero) is not [])
            {
                used.Add(there.Volume);
            }
        }
        return used;
    }

    IEnumerable<Guid> ActiveOrPostponed() => activator.Restorer.Postponed.Union(activator.Active.Select(active => active.Volume));

    List<IReadOnlyList<VolumeInfo>> ActiveChains(DomainView view) =>
    [
        .. ActiveOrPostponed().Select(view.Find).OfType<VolumeInfo>()
            .Select(volume => ImageChain.Of(volume, view.Find)).OfType<ImageChain.Whole>().Select(whole => whole.Volumes),
    ];

    async Task ReleaseAsync(IReadOnlyList<Guid> volumes, bool force = false)
    {
        foreach (var volume in volumes)
        {
            if (activator.Find(volume) is { } active)
            {
                await activator.DeactivateAsync(volume, active.Slot, force);
            }
            below.Remove(volume);
        }
    }

    static IReadOnlyList<VolumeInfo> Chain(DomainView view, string reference) => GuestDisk.Chain(view.Find(reference), view.Find);

    ActivateVolumeReply Describe(ActiveVolume active, IReadOnlyList<VolumeInfo> chain, bool incoming) => new(
        active.Volume.ToString(), active.Served.SocketPath, active.ReadOnly, active.Export.AllocatedBytes, active.MaximumBytes,
        active.BlockDevice,
        chain.Count == 1 ? [] : [.. chain.Reverse().SelectMany(Nodes)], active.IsExclusive,
        Disk([Layer(chain[0]) with { ReadOnly = active.ReadOnly && !incoming }, .. chain.Skip(1).Select(Layer)]));

    static DiskReply Disk(IReadOnlyList<DiskLayer> disk) =>
        new(QemuDisk.NodeOf(disk), QemuDisk.BlockDevices(disk), QemuDisk.Arguments(disk), LibvirtDisk.Xml(disk));

    public DiskLayer Layer(VolumeInfo volume)
    {
        var active = activator.Find(volume.Uuid)!;
        return new DiskLayer(
            volume.Uuid, active.Served.SocketPath, active.Export.OutlivesNode, volume.Slot!.Format == VolumeFormat.Raw, active.ReadOnly)
            { CapacityBytes = volume.Slot.CapacityBytes };
    }

    /// <summary>The QEMU block nodes for one layer. The backing node is explicit, so QEMU never follows the name in a header.</summary>
    IEnumerable<string> Nodes(VolumeInfo layer)
    {
        var active = activator.Find(layer.Uuid)!;
        yield return active.BlockDevice;
        var file = ActiveVolume.NodeName("spm", layer.Uuid);
        var name = ActiveVolume.NodeName("disk", layer.Uuid);
        var access = active.ReadOnly ? ",read-only=on" : "";
        yield return layer.Slot!.Format == VolumeFormat.Raw
            ? $"driver=raw,node-name={name},file={file}{access}"
            : layer.Parent == Guid.Empty
                ? $"{{\"driver\":\"qcow2\",\"node-name\":\"{name}\",\"file\":\"{file}\",\"backing\":null,\"read-only\":{(active.ReadOnly ? "true" : "false")}}}"
                : $"driver=qcow2,node-name={name},file={file},backing={ActiveVolume.NodeName("disk", layer.Parent)}{access}";
    }
}

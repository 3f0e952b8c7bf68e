using OvirtSpm.DataPath.Disks;
using OvirtSpm.VolumeOps.Live;

namespace OvirtSpm.Storage.Block.Activation;

/// <summary>Makes a disk usable on this host: the volume, and read-only everything below it.</summary>
/// <remarks>
/// From the base up, so that whoever wants to merge or delete a layer sees our entries before the leaf is served; the chain is
/// followed again afterwards, because it may have been merged in between.
/// </remarks>
sealed class ChainActivator(PoolDomain domain, VolumeActivator activator, TimeProvider clock)
{
    /// <summary>Whoever has just ended its guest need not wait until the last connection is closed.</summary>
    static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    readonly SemaphoreSlim changing = new(1);

    /// <summary>Volumes active only because one above them is.</summary>
    readonly HashSet<Guid> below = [];

    /// <summary>Parents that were active without a disk above them when this node started: it may have died between two layers.</summary>
    readonly HashSet<Guid> orphans = [];

    /// <summary>Names of the guests that have a volume as their disk, as far as this node watches them.</summary>
    public Func<Guid, IReadOnlyList<string>> GuestsWith { get; init; } = _ => [];

    /// <param name="exclusive">Of the volume itself: what is below it is only read, and several disks may share it.</param>
    /// <param name="incoming">G4: read-only until its guest has come from another host.</param>
    public async Task<ActivateVolumeReply> ActivateAsync(
        string reference, bool readOnly, bool exclusive = false, bool incoming = false, DataRoute route = DataRoute.Default)
    {
        await changing.WaitAsync();
        try
        {
            var view = await LunReader.SettledViewAsync(domain, clock, reference);
            var chain = Chain(view, reference);
            foreach (var layer in chain)
            {
                if (await view.HeaderFaultAsync(layer) is { } fault)
                {
                    throw Refusal.Conflict($"volume {layer.Name} cannot be used: {fault}.");
                }
            }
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
                    }
                    await activator.ActivateAsync(layer.Name, readOnly: true, route: route);
                }
                var isNew = activator.Find(chain[0].Uuid) is null;
                var active = await activator.ActivateAsync(
                    chain[0].Name, readOnly, exclusive, incoming && route == DataRoute.Default ? DataRoute.Socket : route);
                if (isNew)
                {
                    added.Insert(0, active.Volume);
                }
                // G1: a mark may have come since, too.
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
                return Describe(active, chain, incoming);
            }
            catch
            {
                await ReleaseAsync(added);
                throw;
            }
        }
        finally
        {
            changing.Release();
        }
    }

    /// <summary>What is active because of it goes, too, unless another active volume needs it.</summary>
    /// <param name="force">Also when a guest or a program has it open: it loses the disk.</param>
    public async Task DeactivateAsync(Guid volume, int? slot, bool force = false)
    {
        await changing.WaitAsync();
        try
        {
            var view = await LunReader.AroundAsync(domain, [volume, .. activator.Active.Select(active => active.Volume)]);
            var chains = ActiveChains(view);
            if (chains.FirstOrDefault(chain => chain[0].Uuid != volume && chain.Any(layer => layer.Uuid == volume)) is { } user)
            {
                if (activator.Find(volume) is { ReadOnly: true } && below.Add(volume))
                {
                    // It was activated by itself, too: from now on it is active only for the disk above it.
                    return;
                }
                throw Refusal.Conflict($"volume {volume} is a parent of {user[0].Name}, which is active here; deactivate that one first.");
            }
            if (!force && activator.Find(volume) is { Export.IsClosed: false } there && await there.Served.UsersAsync(Patience) is { Count: > 0 } programs)
            {
                throw Refusal.Conflict(Open(volume, view.Find(volume)?.Alias, programs));
            }
            await activator.DeactivateAsync(volume, slot, force);
            orphans.Remove(volume);
            if (view.Find(volume) is { } disk && ImageChain.Of(disk, view.Find) is ImageChain.Whole { Volumes: var own })
            {
                await AdoptOrphansAsync(own);
                // Of a disk that was not active, only what is idle: a guest may have gone on in its parent after a merge.
                var open = chains.Exists(chain => chain[0].Uuid == volume) ? [] : await InUseAsync(own);
                var needed = chains.Where(chain => chain[0].Uuid != volume && !below.Contains(chain[0].Uuid)).SelectMany(chain => chain.Select(layer => layer.Uuid)).ToHashSet();
                await ReleaseAsync([.. own.Skip(1).Select(layer => layer.Uuid).Where(below.Contains).Except(needed).Except(open)], force);
            }
        }
        finally
        {
            changing.Release();
        }
    }

    /// <summary>Those that are active by themselves, and not only below another one.</summary>
    public async Task<IReadOnlyList<Guid>> DisksAsync()
    {
        await changing.WaitAsync();
        try
        {
            return [.. activator.Active.Select(active => active.Volume).Except(below)];
        }
        finally
        {
            changing.Release();
        }
    }

    /// <summary>Changes the use of one volume below a running guest.</summary>
    public async Task TurnAsync(Guid volume, LayerUse use)
    {
        await changing.WaitAsync();
        try
        {
            await (use == LayerUse.Yielded ? activator.Modes.StandByAsync(volume, holdsReads: true) : Task.CompletedTask);
            await activator.Modes.TurnAsync(volume, readOnly: use is LayerUse.Below or LayerUse.Yielded, alone: use == LayerUse.Target);
            _ = use is LayerUse.Top or LayerUse.Yielded ? below.Remove(volume) : below.Add(volume);
        }
        finally
        {
            changing.Release();
        }
    }

    /// <summary>Deactivates one volume that a running guest has let go; what is below it stays.</summary>
    /// <param name="formerChild">If given, it stays where it was activated by itself, or another active volume lies on it.</param>
    public async Task CloseAsync(Guid volume, Guid? formerChild)
    {
        await changing.WaitAsync();
        try
        {
            if (formerChild is null || below.Contains(volume) && !ActiveChains(await LunReader.ViewAsync(domain)).Exists(chain => chain[0].Parent == volume && chain[0].Uuid != formerChild))
            {
                await ReleaseAsync([volume]);
            }
        }
        finally
        {
            changing.Release();
        }
    }

    string Open(Guid volume, string? alias, IReadOnlyList<string> programs)
    {
        var guests = GuestsWith(volume);
        var users = string.Join(", ", guests.Count > 0 ? guests.Select(guest => $"guest '{guest}'") : programs);
        return $"volume {volume}{(alias is null ? "" : $" ('{alias}')")} is in use on this host by {users}. Stop that first. "
            + "'spm volume deactivate --force' disconnects the disk from it, and any data it has not written yet is lost.";
    }

    /// <summary>Ends deactivations that the storage cut short.</summary>
    /// <remarks>
    /// The last write of one may clear the entry and come back as failed. Then the volume may be deleted before anybody asks again, and its
    /// slot would be held here for a volume that is gone for as long as this node runs.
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
                // Writes that have not returned, or storage that still does not answer: asked again.
            }
        }
    }

    /// <summary>After a restart: what is read-only below another active volume was activated with it.</summary>
    public async Task RestoredAsync()
    {
        if (activator.Active.All(active => !active.ReadOnly))
        {
            return;
        }
        await changing.WaitAsync();
        try
        {
            var view = await LunReader.ViewAsync(domain);
            foreach (var layer in ActiveChains(view).SelectMany(chain => chain.Skip(1)))
            {
                below.Add(layer.Uuid);
            }
            orphans.UnionWith(activator.Active.Where(active => active.ReadOnly).Select(active => active.Volume)
                .Intersect(view.Volumes.Select(volume => volume.Parent)).Except(below));
        }
        finally
        {
            changing.Release();
        }
    }

    /// <summary>Repeating the interrupted command completes it. A parent that a program has open was activated for that one.</summary>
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

    List<IReadOnlyList<VolumeInfo>> ActiveChains(DomainView view) =>
    [
        .. activator.Active.Select(active => view.Find(active.Volume)).OfType<VolumeInfo>()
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
        return new DiskLayer(volume.Uuid, active.Served.SocketPath, active.Export.OutlivesNode, volume.Slot!.Format == VolumeFormat.Raw, active.ReadOnly);
    }

    /// <summary>Everything QEMU is told to open the disk: names in headers are not followed.</summary>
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

using OvirtSpm.Linux.Processes;
using OvirtSpm.LvmMetadata.Mapping;

namespace OvirtSpm.Guests.Live;

/// <summary>A guest's disk whose chain in QEMU matches the one in the pool.</summary>
/// <param name="Volumes">The volumes, top first, in the same order as the images of <paramref name="Chain"/>.</param>
sealed record LiveDisk(IReadOnlyList<VolumeInfo> Volumes, OpenChain Chain)
{
    public VolumeInfo Top => Volumes[0];

    public OpenImage Image => Chain.Images[0];
}

/// <summary>A watched guest, for as long as one session with its QEMU lasts.</summary>
sealed class LiveGuest(LiveHost host, WatchGuestRequest asked, GuestWatch watch, GuestOrders orders)
{
    public string Name => asked.Name!;

    public WatchGuestRequest Asked => asked;

    public GuestWatch Watch => watch;

    public GuestOrders Orders => orders;

    /// <summary>Null for a guest that is watched through a QMP socket.</summary>
    public Guid? LibvirtDomain => LibvirtAddress.DomainOf(asked.Qmp);

    public async Task<BlockGraph> GraphAsync() => await orders.GraphAsync() ?? throw Streaming();

    /// <inheritdoc cref="GuestOrders.LayoutAsync" path="/summary"/>
    public async Task<BlockGraph> LayoutAsync() => await orders.LayoutAsync() ?? throw Streaming();

    Refusal Streaming() => Refusal.Conflict($"guest '{Name}' is running a block stream job. Wait for it to complete.");

    /// <summary>
    /// Uses virsh if libvirt created QEMU's block nodes, because libvirt loses track of a chain that is changed behind its back.
    /// </summary>
    /// <param name="task">The task that shows a slow call as its wait.</param>
    public async Task<IGuestControl> ControlAsync(GuestTask? task = null) => await OwnerOfNodesAsync() is { } domain
        ? new VirshControl(domain, host, task)
        : new QmpControl(orders, asked.Agent is { } agent ? new GuestAgent(host.Connect(agent), host.Clock) : null);

    /// <returns>Why the guest could not be resumed after the pause in which it switches to a copy; null if it can.</returns>
    public async Task<string?> PivotObstacleAsync() =>
        QemuSettings.Read(host.Libvirt.Root).LockManager is { } manager && await OwnerOfNodesAsync() is not null
            ? QemuSettings.PivotObstacle(manager) : null;

    public async Task<bool> HasBegunAsync(GuestTask task) => (await orders.NodeNamesAsync()).Contains(task.Name);

    public Guid? VolumeOf(OpenImage image) => host.VolumeAt(image.Path);

    /// <returns>The chain that a volume is part of; null when nothing uses it.</returns>
    public OpenChain? ChainWith(BlockGraph graph, Guid volume) => graph.Chains.FirstOrDefault(chain => ImageIn(chain, volume) is not null);

    public OpenImage? ImageIn(OpenChain chain, Guid volume) => chain.Images.FirstOrDefault(image => VolumeOf(image) == volume);

    /// <param name="named">Any one volume of each wanted disk; empty for all writable disks of the guest in this pool.</param>
    /// <exception cref="Refusal">The chains that QEMU has open do not match the pool's.</exception>
    public async Task<IReadOnlyList<LiveDisk>> DisksAsync(IReadOnlyList<VolumeInfo> named, IReadOnlyList<VolumeInfo> all)
    {
        var graph = await GraphAsync();
        if (named.Count == 0)
        {
            // A postponed disk would be left out like one that is not in the pool.
            var paths = graph.Images.Where(image => !image.ReadOnly).Select(image => host.Links.Resolve(image.Path));
            var text = LvmDeviceName.Unescape(string.Join('\n', paths));
            host.RefusePostponed(all.Where(volume => text.Contains(volume.Name, StringComparison.Ordinal)));
        }
        var chains = named.Count > 0
            ? named.Select(volume => ChainWith(graph, volume.Uuid) ?? throw Refusal.Conflict($"guest '{Name}' does not have volume {volume.Name} open through this node."))
            : graph.Chains.Where(chain => !chain.Images[0].ReadOnly && chain.Images.Any(image => VolumeOf(image) is not null)).DistinctBy(chain => chain.Images[0].Node);
        List<LiveDisk> disks = [];
        foreach (var disk in chains.Select(chain => Compare(chain, all)))
        {
            disks.Add(disk with { Volumes = await Task.WhenAll(disk.Volumes.Select(host.Volumes.MeasureAsync)) });
        }
        return disks.Count > 0 ? disks
            : throw Refusal.Conflict($"guest '{Name}' does not write to any disk that this node serves. "
                + "Watch it from the node that activated its disks, and send the request there.");
    }

    /// <summary>
    /// Gives a libvirt guest's QEMU access to a layer. libvirt does so only for files and devices that it knows, never for sockets.
    /// </summary>
    /// <param name="isKnown">libvirt will open the layer itself.</param>
    public DiskLayer Admit(DiskLayer layer, bool isKnown = true)
    {
        if (LibvirtDomain is not null && !(layer.IsFile && isKnown))
        {
            host.QemuAccess.Admit(layer);
        }
        return layer;
    }

    /// <summary>G11: begins the grants for the sockets that a task adds to the guest.</summary>
    public async Task<SocketGrants> BeginGrantsAsync() => new(LibvirtDomain ?? await OwnerOfNodesAsync());

    /// <summary>G11: libvirt gives each guest a directory that no other guest may change, and stores its master key there.</summary>
    /// <returns>Null if libvirt has not started this QEMU.</returns>
    public async Task<string?> PrivateDirectoryAsync()
    {
        if ((LibvirtDomain ?? await OwnerOfNodesAsync()) is null)
        {
            return null;
        }
        var key = await orders.RunAsync("qom-get", new { Path = "/objects/masterKey0", Property = "file" });
        return Path.GetDirectoryName(key.GetString());
    }

    /// <summary>Lets QEMU reopen the top of a disk read-only, as it does at a snapshot.</summary>
    /// <remarks>
    /// After a migration, the source's libvirt resets the owner of a file that it does not know to be shared. QEMU 7.2 ignores the
    /// failed reopen, but its bitmaps stay read-only, and every later commit into that image fails with EPERM.
    /// </remarks>
    public void Readmit(LiveDisk disk)
    {
        if (host.Volumes.Present(disk.Top) is { IsFile: true } layer && FileOwner.IsRoot(layer.Path))
        {
            Admit(layer, isKnown: false);
        }
    }

    /// <summary>Makes QEMU reconnect to the NBD sockets that it has not used since the node's restart.</summary>
    /// <remarks>
    /// libvirt 9.0 sets no reconnect delay, so the first requests to each socket fail. If one is the header update of a merge, QEMU
    /// crashes, or changes its chain without libvirt. After a request during the outage, QEMU retries only every 16 s.
    /// </remarks>
    public async Task ReconnectAsync(IEnumerable<VolumeInfo> volumes)
    {
        const int MostAttempts = 150;
        var absent = volumes.Select(volume => volume.Uuid).Where(volume => host.Volumes.AbsentUsersOf(volume) is not []).ToList();
        if (absent is [] || await OwnerOfNodesAsync() is not { } domain)
        {
            return;
        }
        // QEMU's own graph cannot be read during a pull.
        var xml = await host.Libvirt.CurrentAsync($"{domain}");
        var layers = xml.Disks.SelectMany(disk => disk.Layers).ToLookup(layer => host.VolumeAt(layer.Path));
        var qemu = LibvirtFiles.PidOf(host.Libvirt.Root, xml.Name);
        bool IsAbsent(Guid volume) => layers.Contains(volume) && host.Volumes.AbsentUsersOf(volume).Any(user => user == (qemu ?? user));

        // A read wakes a sleeping job, which could then finish before the layers are connected.
        await SetJobsPausedAsync(true);
        for (var attempt = 0; attempt < MostAttempts && absent is not []; attempt++)
        {
            foreach (var layer in absent.SelectMany(volume => layers[volume]))
            {
                await orders.TouchAsync($"libvirt-{layer.Index}-storage");
            }
            await host.PauseAsync(TimeSpan.FromMilliseconds(200));
            absent = absent.FindAll(IsAbsent);
        }
        await SetJobsPausedAsync(false);
    }

    /// <remarks>A node that is stopping resumes none.</remarks>
    /// <param name="prefix">The start of the jobs' ids.</param>
    public async Task SetJobsPausedAsync(bool isPaused, string prefix = "")
    {
        var jobs = (await orders.JobsAsync()).Where(job => job.Id.StartsWith(prefix, StringComparison.Ordinal));
        var command = isPaused || host.IsStopping ? "job-pause" : "job-resume";
        await Task.WhenAll(jobs.Select(job => orders.TryAsync(command, new { job.Id })));
    }

    /// <summary>Deletes the selected block nodes that no device uses.</summary>
    /// <exception cref="Refusal">QEMU still has one of them open.</exception>
    public async Task DropAsync(Func<OpenImage, bool> which)
    {
        async Task<List<OpenImage>> UnusedAsync()
        {
            var graph = await LayoutAsync();
            return [.. graph.Images.Where(which).ExceptBy(graph.Chains.SelectMany(chain => chain.Images).Select(image => image.Node), image => image.Node)];
        }
        // libvirt deletes its own nodes.
        foreach (var image in (await UnusedAsync()).Where(image => !image.Node.StartsWith("libvirt-", StringComparison.Ordinal)))
        {
            await orders.TryAsync("blockdev-del", new { NodeName = image.Node });
            await orders.TryAsync("blockdev-del", new { NodeName = image.FileNode });
        }
        if (await UnusedAsync() is [var left, ..])
        {
            throw Refusal.Conflict($"guest '{Name}' still has its node '{left.Node}' open.");
        }
    }

    public Task DropAsync(Guid volume) => DropAsync(image => VolumeOf(image) == volume);

    /// <returns>The libvirt domain, if libvirt has created QEMU's block nodes.</returns>
    async Task<Guid?> OwnerOfNodesAsync() =>
        (await orders.NodeNamesAsync()).Any(node => node.StartsWith("libvirt-", StringComparison.Ordinal))
        ? Guid.Parse((await orders.RunAsync("query-uuid")).GetProperty("UUID").GetString()!) : null;

    LiveDisk Compare(OpenChain chain, IReadOnlyList<VolumeInfo> all)
    {
        var open = chain.Images.Select(image => $"{VolumeOf(image)?.ToString() ?? $"'{image.Path}'"} ({image.Format})").ToList();
        var first = chain.Images.Select(VolumeOf).First(volume => volume is not null);
        var volumes = SnapshotList.ChainOf(VolumeLookup.Find($"{first}", all), all);
        var known = volumes.Select(volume => $"{volume.Uuid} ({(volume.Slot?.Format == VolumeFormat.Raw ? "raw" : "qcow2")})").ToList();
        return open.SequenceEqual(known) ? new LiveDisk(volumes, chain) : throw Refusal.Conflict(
            $"the chain of guest '{Name}' differs from the pool's. QEMU has {string.Join(" on ", open)}; "
            + $"the pool has {string.Join(" on ", known)}. Undo what another program changed in QEMU, "
            + "or start the guest with the output of 'spm volume activate'.");
    }

    /// <summary>
    /// Whether the guest is paused only by its storage. A migration carries that state over without the devices' errors, so the watch would
    /// never resume it. If the cause persists, the resumed guest pauses again, with an error that the watch handles.
    /// </summary>
    public bool ResumesFrom(string runStatus) => runStatus == "io-error"
        && (Watch.State.Policy.Behavior == ResumeBehavior.AutoResume
            || !Watch.State.IsPausedOnError && Watch.State.Disks.Any(disk => disk.PausedForSpace));
}

using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using OvirtSpm.Storage.Block.Activation.Mapped.Tail;
using OvirtSpm.VolumeOps.Live;

namespace OvirtSpm.Storage.Block.Activation;

/// <summary>Makes volumes usable on this host, and says so on the LUN before they are (R10).</summary>
sealed partial class VolumeActivator(
    PoolDomain domain, Membership membership, ActivationMaps maps, IVolumeServer server, Func<Guid, IGrowthRequests> growth,
    string socketDirectory, TimeSpan holdLimit, TimeProvider clock, ExportMetrics metrics, ILogger log)
{
    /// <summary>How long a deactivation waits for writes that the device has not returned.</summary>
    static readonly TimeSpan DeactivationLimit = TimeSpan.FromSeconds(10);

    readonly ConcurrentDictionary<Guid, ActiveVolume> active = [];
    readonly SemaphoreSlim changing = new(1);
    readonly AnswerCheck answers = new(domain);
    bool ended;

    public IReadOnlyCollection<ActiveVolume> Active => [.. active.Values];

    public ActiveVolume? Find(Guid volume) => active.GetValueOrDefault(volume);

    /// <summary>Physical volumes whose extents this host can use.</summary>
    public IReadOnlyList<string> Devices => domain.Devices.Seen;

    /// <summary>Reads the metadata, and looks for devices that were added.</summary>
    /// <returns>True when this host sees more than before.</returns>
    public async Task<bool> LookForDevicesAsync()
    {
        var before = domain.Devices.Seen.Count;
        await domain.ReadMetadataAsync();
        return domain.Devices.Seen.Count > before;
    }

    /// <inheritdoc cref="AnswerCheck.ObjectionAsync"/>
    public ValueTask<Refusal?> ObjectionAsync(ExtendVolumeReply reply) => answers.ObjectionAsync(reply);

    public string SocketOf(Guid volume) => Path.Combine(socketDirectory, $"{volume}.sock");

    public ActiveVolume? FindBySocket(string path) => active.Values.FirstOrDefault(a => a.Served.IsAt(path));

    /// <summary>The node ends: sockets close, so that guests wait for it to come back; the entries on the LUN stay (R11).</summary>
    public async Task CloseAsync()
    {
        await changing.WaitAsync();
        try
        {
            // R8: what were activated after this would be written while the host id waits for all writes to return.
            ended = true;
            // What the kernel maps goes on without this process: its entry stays, and the next life finds both. Only what waits behind its end ends.
            await Task.WhenAll(active.Values.Where(there => there.Export.OutlivesNode).Select(there => there.Served.DisposeAsync().AsTask()));
            foreach (var there in active.Values.Where(there => !there.Export.OutlivesNode))
            {
                // The socket first: what is held or under way is then repeated by the guest's reconnect instead of failing.
                await there.Served.DisposeAsync();
                if (await there.Export.DeactivateAsync(DeactivationLimit) is DeactivateOutcome.Returned && there.IsExclusive)
                {
                    // Unlike the others it does not come back with the node: another host may have its lease by then.
                    await TryForgetAsync(there);
                }
            }
        }
        finally
        {
            changing.Release();
        }
    }

    /// <summary>For a node that ends without <see cref="CloseAsync"/>: guests lose the connection and send again what was not answered. On the LUN nothing is changed.</summary>
    /// <remarks>Without this, their requests would fail with the device that the process closes next.</remarks>
    public async Task HangUpAsync()
    {
        await changing.WaitAsync();
        try
        {
            if (!ended)
            {
                ended = true;
                await Task.WhenAll(active.Values.Select(there => there.Served.DisposeAsync().AsTask()));
            }
        }
        finally
        {
            changing.Release();
        }
    }

    /// <param name="exclusive">Hold the volume's own lease while it is active.</param>
    public async Task<ActiveVolume> ActivateAsync(
        string reference, bool readOnly, bool exclusive = false, DataRoute route = DataRoute.Default)
    {
        if (readOnly && exclusive)
        {
            throw Refusal.Invalid("a volume can be exclusive only when it is activated for writing. Leave out --exclusive or --read-only.");
        }
        RefuseMappedExclusive(exclusive);
        await changing.WaitAsync();
        try
        {
            if (ended)
            {
                throw Refusal.Unavailable("this node is stopping and cannot activate volumes. Try again after it has restarted.");
            }
            if (!membership.IsValid)
            {
                // R12: without a host id nothing new is activated; what is active goes on.
                throw Refusal.Unavailable(
                    "this node does not currently hold its host id, so it cannot activate volumes. See 'spm status'.");
            }
            var before = await LunReader.ViewAsync(domain, reference);
            var volume = GuestDisk.Usable(before.Find(reference), readOnly, before.Volumes);
            domain.Devices.Require(before.Group, volume.Name);
            if (active.TryGetValue(volume.Uuid, out var there))
            {
                if (there.Export.IsClosed)
                {
                    throw Refusal.Conflict($"volume {volume.Name} is being deactivated here; try again when that is done.");
                }
                return there.ReadOnly == readOnly && there.IsExclusive == exclusive
                    ? there
                    : throw Refusal.Conflict(
                        $"volume {volume.Name} is active here {(there.ReadOnly ? "read-only" : there.IsExclusive ? "exclusively" : "for writing")}; deactivate it first.");
            }
            return await ActivateAsync(volume, volume.Tags.Slot!.Value, readOnly, exclusive, route);
        }
        finally
        {
            changing.Release();
        }
    }

    /// <summary>R10: set, flush, read the other maps, re-read the metadata; only then it may be used. A conflict backs off.</summary>
    /// <remarks><code>
    /// this host                       the host that has it           SPM
    /// entry
    /// metadata: 896 MiB
    ///                                 asks for space                 commits 1152 MiB
    ///                                 its guest writes there, ends
    ///                                 entry cleared
    /// other maps: nobody
    /// </code>Served by that text, the guest would read zeros where its data are. Behind the maps nobody else can begin to use the volume.</remarks>
    async Task<ActiveVolume> ActivateAsync(VolumeInfo volume, int slot, bool readOnly, bool exclusive, DataRoute route)
    {
        if (!maps.TryHold(slot))
        {
            throw Refusal.Conflict($"volume {volume.Name} is being created on this node; try again in a moment.");
        }
        var generation = membership.Generation;
        VolumeLease? lease = null;
        try
        {
            // R10: keeps others away like a writer's entry. But a node that is killed before it has looked at their maps was never entitled
            // to write, and must not be when it starts again and cannot read one of them.
            await maps.SetAsync(slot, readOnly ? ActivationMode.ReadOnly : ActivationMode.Working, generation);
            var others = (await maps.ReadAllAsync()).OtherWriters(slot, maps.HostId);
            if (others.Where(other => other.Use == SlotUse.Working).ToList() is [var worker, ..])
            {
                throw Refusal.Blocked($"volume {volume.Name} is being changed or activated by host id {worker.Host}; try again when that "
                    + $"is done. If that host is dead, run 'spm host confirm-dead {worker.Host}'.", SlotUser.Fenceable(others));
            }
            if (!readOnly && others is [var other, ..])
            {
                var name = KnownHost.Call(other.Host, (await membership.ReadRecordAsync(other.Host))?.Name);
                throw Refusal.Blocked(other.Use == SlotUse.Unreadable
                    ? $"the activation map of {name} cannot be read, so volume {volume.Name} is assumed to be active there."
                    : $"volume {volume.Name} is active for writing on {name}; deactivate it there first.", SlotUser.Fenceable(others));
            }
            var view = await LunReader.SettledViewAsync(domain, clock, volume.Name);
            var now = GuestDisk.Usable(view.Find(volume.Name), readOnly, view.Volumes);
            if (now.Tags.Slot != slot)
            {
                throw Refusal.Conflict($"volume {volume.Name} moved to another slot while it was being activated; try again.");
            }
            if (!readOnly)
            {
                RefuseRelocating(view.Group, now.Uuid);
            }
            // Behind the entry: the slot is this volume's as long as that stands there.
            lease = await LeaseForAsync(now, slot, readOnly, exclusive);
            if (!readOnly)
            {
                await WriteStamp.RenewAsync(domain, slot, membership, clock);
                await maps.SetAsync(slot, ActivationMode.ReadWrite, generation);
            }
            if (!membership.IsValid)
            {
                // R12: read again, since the storage may have kept us waiting past the deadline.
                throw Refusal.Unavailable("this node lost its host id while activating the volume. See 'spm status', and try again.");
            }
            var there = await ServeAsync(view, now, slot, readOnly, lease, route: route);
            if (lease is not null)
            {
                _ = WatchAsync(there, lease);
            }
            return there;
        }
        catch
        {
            try
            {
                if (lease is not null)
                {
                    await lease.ReleaseAsync();
                }
                await ClearUnlessMappedAsync(slot, generation);
            }
            finally
            {
                maps.Release(slot);
            }
            throw;
        }
    }

    /// <summary>Stops serving what the LUN does not mark as ours any more: somebody confirmed this machine dead while it was not (R11).</summary>
    /// <remarks>Its extents may be another volume's by now, or another host's to write. Needs no host id: it may have been given away, too.</remarks>
    /// <returns>False when it has to be asked again: the map could not be read, or a write has not returned.</returns>
    public async Task<bool> DropUnmarkedAsync()
    {
        var served = active.Values;
        if (served.Count == 0)
        {
            return true;
        }
        HostActivations own;
        try
        {
            // Nobody waits for this read: a node whose storage does not answer must still be able to end.
            own = await maps.ReadOwnAsync();
            await domain.ReadMetadataAsync();
            own = maps.IsFenced(domain.Latest) ? own.Without(membership.Identity.BootId) : own;
        }
        catch (IOException failed)
        {
            // Not knowing is no reason to take the disks from the guests.
            log.Warn($"the activation map could not be read, so it is unknown whether the volumes served here are still marked active: {failed.Message}");
            return false;
        }
        await changing.WaitAsync();
        try
        {
            // What was activated since is not in that reading: only what was served before it and still is.
            return await DropAsync([.. served.Where(there => ReferenceEquals(Find(there.Volume)?.Export, there.Export) && !own.IsOwn(there.Slot, membership.Identity.MapOwner))]);
        }
        finally
        {
            changing.Release();
        }
    }

    async Task<bool> DropAsync(List<ActiveVolume> unmarked)
    {
        foreach (var there in unmarked.Where(there => !there.Export.IsClosed))
        {
            log.Fail(
                $"volume {there.Volume} is no longer marked active here, because this host was confirmed dead or fenced; "
                + "it is no longer served");
        }
        // All exports before anything that waits: each of them may write into what is somebody else's until it is closed. The guests get
        // an error at once instead of waiting for a server that does not come back.
        var closing = unmarked.Select(there => there.Export.CutOffAsync(DeactivationLimit)).ToList();
        await Task.WhenAll(unmarked.Select(there => there.Served.DisposeAsync().AsTask()));
        var done = true;
        foreach (var (there, returned) in unmarked.Zip(await Task.WhenAll(closing)))
        {
            if (returned is DeactivateOutcome.StillWriting still)
            {
                log.Warn($"volume {there.Volume}: {still.Writes} writes are still in flight on the device");
                done = false;
                continue;
            }
            if (there.Lease is { } lease)
            {
                // Not given back: without the entry its place may be another volume's by now.
                await lease.EndAsync(() => Task.CompletedTask);
            }
            active.TryRemove(there.Volume, out _);
            maps.Release(there.Slot);
        }
        return done;
    }

    /// <summary>Loads the segments of an extend's answer (R12).</summary>
    public async Task<GrowOutcome?> GrowAsync(Guid volume, ExtendVolumeReply reply)
    {
        if (Find(volume) is not { } there)
        {
            return null;
        }
        if (reply.Segments.Any(segment => !domain.Devices.Seen.Contains(segment.PvUuid)))
        {
            // Added to the domain since this host last looked.
            await domain.ReadMetadataAsync();
        }
        var segments = reply.Segments.Select(segment => domain.Devices.Segment(reply.Volume, segment));
        try
        {
            return await there.Export.GrowAsync(new SegmentTable(segments, reply.Epoch, reply.Seqno));
        }
        catch (IOException failed)
        {
            throw Refusal.Unavailable($"volume {volume} has grown, but its device on this host has not: {failed.Message} Try again.");
        }
    }

    /// <param name="again">A former life of this node had it active. A guest may wait at its socket.</param>
    async Task<ActiveVolume> ServeAsync(
        DomainView view, VolumeInfo volume, int slot, bool readOnly, VolumeLease? lease = null, bool again = false,
        DataRoute route = DataRoute.Default)
    {
        var group = view.Group;
        maps.RefuseFenced(group);
        var isManaged = route == DataRoute.Managed && volume.Slot?.Role != VolumeRole.Shared;
        var mayTurn = isManaged || volume.Slot?.Role != VolumeRole.Shared && !ImageChain.ChildrenOf(volume.Uuid, view.Volumes).IsEmpty;
        var table = domain.Devices.Table(group, group.Find(volume.Name)!);
        var (size, nominal) = (SizeOf(volume, group), DomainView.NominalBytes(volume, group.ExtentSizeBytes));
        var socket = SocketOf(volume.Uuid);
        // A map would show that rest, and the next extend would zero what a guest has written there.
        var isCutShort = table.AllocatedBytes > size;
        var suitsMap = lease is null && !isCutShort && table.Devices.All(device => device.Number is not null);
        var onSocket = route == DataRoute.Socket || route == DataRoute.Default && PrefersSockets && !again;
        // A device has a fixed size, and a flat volume's maximum rises with each internal snapshot.
        onSocket |= volume.Slot?.IsFlat() == true;
        onSocket |= again && Mapped?.Has(group, group.Find(volume.Name)!) == false && server.IsAwaited(socket);
        if (!onSocket && Mapped is { } mapped && group.Find(volume.Name) is { } lv && mapped.Wants(group, lv, suitsMap && (!again || mapped.Has(group, lv) && !server.IsAwaited(socket))))
        {
            if (isCutShort && !again)
            {
                throw Refusal.Conflict($"cannot map volume {volume.Name}: an extend operation on it was interrupted. "
                    + $"Run 'spm volume extend {volume.Name} {table.AllocatedBytes}' first.");
            }
            if (lease is not null)
            {
                throw Refusal.Conflict($"volume {volume.Name} is open on this host as a device-mapper device, which cannot be exclusive. "
                    + "Stop the program that has it open, then activate the volume again.");
            }
            table = isCutShort ? new SegmentTable(table.Locate(0, size), table.Epoch, table.Seqno) : table;
            await (again && IsDraining(group) ? mapped.RelocateAsync(group, lv, table) : Task.CompletedTask);
            var map = await mapped.OpenAsync(
                group, lv, table, size, readOnly, isThin: isManaged || volume.Slot is { Format: VolumeFormat.Cow },
                new TailOptions(holdLimit, growth(volume.Uuid), metrics, log)
                    { NominalBytes = () => Find(volume.Uuid)?.NominalBytes ?? nominal },
                () => WrittenAsync(volume, table), mayTurn);
            return active[volume.Uuid] = new ActiveVolume(volume.Uuid, slot, readOnly, map, map) { NominalBytes = nominal };
        }
        var options = new VolumeExportOptions(volume.Name, readOnly ? DomainView.MaximumBytes(volume, group.ExtentSizeBytes) : size)
        {
            ReadOnly = readOnly,
            MayTurn = mayTurn,
            AnnouncedBytes = volume.Slot is not { Format: VolumeFormat.Cow } ? 0
                : Math.Max(size, CowSizes.MaximumBytes(SpaceTags.Parse(group.Tags).MaxDiskBytes, group.ExtentSizeBytes)),
            HoldLimit = holdLimit,
            Issue = lease is null ? null : lease.Issue,
        };
        var export = new VolumeExport(options, table, domain.Lun.SectorSize, growth(volume.Uuid), clock, metrics);
        var served = server.Serve(socket, export);
        return active[volume.Uuid] = new ActiveVolume(volume.Uuid, slot, readOnly, export, served, lease)
            { NominalBytes = nominal, IsFlat = volume.Slot.IsFlatCow() };
    }

    /// <remarks>QEMU resizes and snapshots a flat volume without notice, so only the SPM enforces its limit.</remarks>
    static long SizeOf(VolumeInfo volume, VolumeGroup group) => Math.Max(
        DomainView.LimitBytes(volume, group.ExtentSizeBytes),
        volume.Slot.IsFlatCow() ? CowSizes.MaximumBytes(DomainLimits.LargestDiskBytes, group.ExtentSizeBytes) : 0);
}

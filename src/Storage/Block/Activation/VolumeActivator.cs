using Microsoft.Extensions.Logging;
using OvirtSpm.VolumeOps.Live;

namespace OvirtSpm.Storage.Block.Activation;

/// <summary>
/// Activates volumes on this host, recording each in the activation map first (R10), and owns the components that manage them.
/// </summary>
sealed class VolumeActivator
{
    readonly PoolDomain domain;
    readonly Membership membership;
    readonly ActivationMaps maps;
    readonly ActiveVolumes active;
    readonly TimeProvider clock;
    readonly VolumeDeactivator deactivator;
    readonly ExclusiveLeases leases;

    public VolumeActivator(
        PoolDomain domain, Membership membership, ActivationMaps maps, ActiveVolumes active, VolumeExporter exporter, TimeProvider clock,
        ILogger log)
    {
        (this.domain, this.membership, this.maps, this.active, this.clock) = (domain, membership, maps, active, clock);
        Exporter = exporter;
        Restorer = new VolumeRestorer(domain, membership, maps, active, exporter, clock, log);
        deactivator = new VolumeDeactivator(domain, membership, maps, active, Restorer, clock, log);
        leases = new ExclusiveLeases(domain, membership, active, deactivator, clock, log);
        Relocation = new RelocationFollower(domain, maps, active, clock);
        Shortening = new TableShortening(domain, active);
        Modes = new AccessModes(domain, membership, maps, active, leases, Relocation, clock);
        Shutdown = new VolumeShutdown(domain, membership, maps, active, exporter, deactivator, log);
    }

    public VolumeExporter Exporter { get; }

    public VolumeRestorer Restorer { get; }

    public RelocationFollower Relocation { get; }

    public TableShortening Shortening { get; }

    public AccessModes Modes { get; }

    public VolumeShutdown Shutdown { get; }

    public IReadOnlyCollection<ActiveVolume> Active => active.All;

    public ActiveVolume? Find(Guid volume) => active.Find(volume);

    public ActiveVolume? FindBySocket(string path) => active.FindBySocket(path);

    /// <inheritdoc cref="VolumeDeactivator.DeactivateAsync"/>
    public Task DeactivateAsync(Guid volume, int? slot = null, bool force = false) => deactivator.DeactivateAsync(volume, slot, force);

    /// <param name="exclusive">Hold the volume's own lease while it is active.</param>
    /// <param name="incoming">The volume is read-only until its guest has migrated to this host.</param>
    /// <param name="before">A view with the volume, if the caller has just read one. It is read again after the entry is written.</param>
    public async Task<ActiveVolume> ActivateAsync(
        string reference, bool readOnly, bool exclusive = false, DataRoute route = DataRoute.Default, bool incoming = false,
        DomainView? before = null)
    {
        if (readOnly && exclusive)
        {
            throw Refusal.Invalid("a volume can be exclusive only when it is activated for writing. Leave out --exclusive or --read-only.");
        }
        Exporter.RefuseMappedExclusive(exclusive);
        using var turn = await active.Changing.EnterAsync();
        if (active.IsClosed)
        {
            throw Refusal.Unavailable("this node is stopping and cannot activate volumes. Try again after it has restarted.");
        }
        if (!membership.IsValid)
        {
            // R12: without a host id, no volume is activated. Active volumes keep working.
            throw Refusal.Unavailable(
                "this node does not currently hold its host id, so it cannot activate volumes. See 'spm status'.");
        }
        before ??= await LunReader.ViewAsync(domain, reference);
        var volume = GuestDisk.Usable(before.Find(reference), readOnly, before.Volumes);
        domain.Devices.Require(before.Group, volume.Name);
        if (active.Find(volume.Uuid) is { } there)
        {
            if (there.Export.IsClosed)
            {
                throw Refusal.Conflict($"volume {volume.Name} is being deactivated here; try again when that is done.");
            }
            var mode = there.ReadOnly ? "read-only" : there.IsExclusive ? "exclusively" : "for writing";
            return there.ReadOnly == readOnly && there.IsExclusive == exclusive
                ? there
                : throw Refusal.Conflict($"volume {volume.Name} is active here {mode}; deactivate it first.");
        }
        return await ActivateAsync(volume, volume.Tags.Slot!.Value, readOnly, exclusive, route, incoming);
    }

    /// <summary>
    /// R10: writes and flushes the entry, reads the other hosts' maps, and rereads the metadata. Backs off on a conflict.
    /// </summary>
    /// <remarks><code>
    /// this host                       the host that has it           SPM
    /// entry
    /// metadata: 896 MiB
    ///                                 asks for space                 commits 1152 MiB
    ///                                 its guest writes there, exits
    ///                                 entry cleared
    /// other maps: no user
    /// </code>
    /// With the earlier metadata, the guest would read zeros instead of its data. The metadata is therefore read after the maps, when
    /// no other host can start writing to the volume.
    /// </remarks>
    async Task<ActiveVolume> ActivateAsync(VolumeInfo volume, int slot, bool readOnly, bool exclusive, DataRoute route, bool incoming)
    {
        maps.RefuseAwaited(slot);
        if (!(readOnly ? maps.TryHoldUnused(slot, sharesWithReader: true) : maps.TryHold(slot)))
        {
            throw Refusal.Conflict($"volume {volume.Name} is being created, copied or backed up on this node, or a program has it "
                + "open for writing. Try again when that has ended; 'spm task list' shows the tasks.");
        }
        var generation = membership.Generation;
        VolumeLease? lease = null;
        try
        {
            // R10: Working excludes other hosts as ReadWrite does, but is not restored after a restart. A node that is killed before it
            // has read the other maps was never entitled to write.
            await maps.SetAsync(slot, readOnly ? ActivationMode.ReadOnly : ActivationMode.Working, generation);
            var others = (await maps.ReadAllAsync()).OtherWriters(slot, maps.HostId);
            if (others.Where(other => other.Use == SlotUse.Working).ToList() is [var worker, ..])
            {
                throw Refusal.Blocked($"volume {volume.Name} is being changed or activated by host id {worker.Host}; try again when its "
                    + $"task in 'spm task list' is done. {VolumeUsers.IfDead(worker.Host)}", SlotUser.Fenceable(others));
            }
            if (!readOnly && others is [var other, ..])
            {
                var name = KnownHost.Label(other.Host, (await membership.ReadRecordAsync(other.Host))?.Name);
                throw Refusal.Blocked(other.Use == SlotUse.Unreadable
                    ? $"the activation map of {name} cannot be read, so volume {volume.Name} is assumed to be active there."
                    : $"volume {volume.Name} is active for writing on {name}. {Advice.FreeVolume} {VolumeUsers.IfDead(other.Host)}",
                    SlotUser.Fenceable(others));
            }
            var view = await LunReader.SettledViewAsync(domain, clock, volume.Name);
            var now = GuestDisk.Usable(view.Find(volume.Name), readOnly, view.Volumes);
            if (now.Tags.Slot != slot)
            {
                throw Refusal.Conflict($"volume {volume.Name} moved to another slot while it was being activated; try again.");
            }
            if (!readOnly)
            {
                RelocationFollower.RefuseRelocating(view.Group, now.Uuid);
            }
            if (!readOnly || incoming)
            {
                await RefuseOutdatedUsersAsync(view, now);
            }
            // Acquire the lease after writing the entry, because only the entry keeps the slot and its lease from being reused.
            lease = await leases.LeaseForAsync(now, slot, readOnly, exclusive);
            if (!readOnly)
            {
                await WriteStamp.RenewAsync(domain, view, now, membership, clock);
                await maps.SetAsync(slot, ActivationMode.ReadWrite, generation);
            }
            if (!membership.IsValid)
            {
                // R12: check again, because slow storage may have delayed the activation past the deadline.
                throw Refusal.Unavailable("this node lost its host id while activating the volume. See 'spm status', and try again.");
            }
            var there = await Exporter.ServeAsync(view, now, slot, readOnly, lease, route: route);
            if (lease is not null)
            {
                _ = leases.WatchAsync(there, lease).NoteDefects("watching a volume lease");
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

    /// <summary>R10: a QEMU that has lost the volume reconnects to the new socket, and writes with the tables that it has cached.</summary>
    async Task RefuseOutdatedUsersAsync(DomainView view, VolumeInfo volume)
    {
        if (Exporter.FormerUsers(volume.Uuid) is [_, ..] programs
            && !await WriteStamp.IsLastWriterAsync(domain, view, volume, membership.Identity))
        {
            throw Taken(volume, programs);
        }
    }

    public static Refusal Taken(VolumeInfo volume, IEnumerable<string> programs) => Refusal.Conflict(
        $"volume {volume.Name} was taken from {string.Join(", ", programs)} on this host, which would reconnect and corrupt it. "
        + "End that program without resuming its guest, and activate the volume again.");

    /// <summary>Clears the entry of a failed activation.</summary>
    async Task ClearUnlessMappedAsync(int slot, ulong generation)
    {
        if (maps.IsMapped(slot))
        {
            // R11: the device-mapper device could not be removed, so its entry must stay.
            maps.MayHaveLeftBehind();
            return;
        }
        await maps.SetAsync(slot, ActivationMode.Inactive, generation);
    }
}

using Microsoft.Extensions.Logging;
using OvirtSpm.Storage.Block.Activation.Mapped;

namespace OvirtSpm.Storage.Block.Activation;

/// <summary>Serves the volumes that are still marked active after the node restarts or a missing device returns.</summary>
sealed class VolumeRestorer(
    PoolDomain domain, Membership membership, ActivationMaps maps, ActiveVolumes active, VolumeExporter exporter, TimeProvider clock,
    ILogger log)
{
    /// <summary>The slots of volumes that are yet to be restored. They stay held until the volume is served or given up.</summary>
    readonly HashSet<int> waiting = [];

    /// <summary>A restore that has got no further for this long is stuck.</summary>
    static readonly TimeSpan StepLimit = TimeSpan.FromSeconds(5);

    volatile bool restored;
    long progressedAt = long.MinValue;

    /// <summary>Every active volume has been restored or given up. Until then, writes held in the kernel may be unattended.</summary>
    public bool HasRestored => restored;

    /// <summary>R31: held writes are attended, or soon will be, because the restore is getting from one volume to the next.</summary>
    public bool AttendsHolds =>
        restored || (Volatile.Read(ref progressedAt) is not long.MinValue and var at && clock.GetElapsedTime(at) < StepLimit);

    /// <summary>The volumes that wait for a device. Their guests still need their backing volumes.</summary>
    public IReadOnlyList<Guid> Postponed { get; private set; } = [];

    /// <summary>Whether the slot's volume is yet to be restored. The caller holds <see cref="ActiveVolumes.Changing"/>.</summary>
    public bool IsPending(int slot) => waiting.Contains(slot);

    /// <summary>Serves the volumes that were active when the previous process exited. Their guests reconnect.</summary>
    /// <remarks>
    /// The entries of this machine and boot have protected the extents throughout (R11). The caller holds the lock of R7, so all writes
    /// of the previous process have completed. Volumes that stayed active need no lease (R12).
    /// </remarks>
    public async Task RestoreAsync()
    {
        // A concurrent deactivation could clear an entry after it was read here, and its volume would be served without one.
        using var turn = await active.Changing.EnterAsync();
        restored = await RestoreInsideAsync() && waiting.Count == 0;
    }

    /// <summary>Restores again if the last attempt was incomplete, or if a missing device has appeared.</summary>
    /// <returns>Whether an attempt was made.</returns>
    public async Task<bool> RestoreLaterAsync()
    {
        var hasReturned = maps.AwaitingDevices.Any(slot => domain.Devices.MissingOfSlot(slot) is null);
        if (restored && waiting.Count == 0 && !hasReturned || !membership.HasSector)
        {
            return false;
        }
        await RestoreAsync();
        return true;
    }

    /// <returns>False if the device-mapper devices could not be checked, so that their held writes are unattended.</returns>
    async Task<bool> RestoreInsideAsync()
    {
        // Hold the slots before awaiting anything else: acquiring the host id clears the entries of all slots that are not held.
        var mine = await maps.HoldMarkedAsync(waiting);
        GiveUp([.. waiting.Except(mine.Select(entry => entry.Slot))]);
        waiting.UnionWith(mine.Select(entry => entry.Slot));
        if (mine.Count == 0 && exporter.Mapped is not { MapsNew: true })
        {
            Postponed = [];
            return true;
        }
        DomainView view;
        try
        {
            view = await LunReader.SettledViewAsync(domain, clock);
        }
        catch (Refusal later) when (later.Code == RefusalCode.Unavailable)
        {
            // Do not wait: this node may itself have to become the SPM that resolves the interrupted commit.
            log.Warn($"the volumes that were active on this node are not being served yet: {later.Message}");
            return false;
        }
        var isChecked = exporter.Mapped is not { MapsNew: true } mapped || Sweep(mapped, view, [.. mine.Select(entry => entry.Slot)]);
        var others = await maps.ReadAllAsync();
        foreach (var (slot, mode) in mine)
        {
            if (view.Volumes.FirstOrDefault(v => v.Tags.Slot == slot) is not { } volume || active.Find(volume.Uuid) is not null)
            {
                GiveUp(slot);
                continue;
            }
            if (!volume.MayStayActive)
            {
                isChecked &= GiveUp(slot, view, volume);
                continue;
            }
            if (mode == ActivationMode.ReadWrite
                && others.OtherWriters(slot, membership.Identity.HostId).Any(other => other.Use is SlotUse.ReadWrite or SlotUse.Working))
            {
                // R10: never allow two writers. An unreadable map does not count here, because our entry became ReadWrite only after all
                // other maps had been read.
                log.Error($"volume {volume.Name} was not reactivated: another host has it active for writing");
                isChecked &= GiveUp(slot, view, volume);
                continue;
            }
            // Look before the attempt, because the device may appear directly after it.
            var lacksDevice = domain.Devices.MissingOfSlot(slot) is not null;
            bool? mayBeExclusive = null;
            try
            {
                mayBeExclusive = mode == ActivationMode.ReadWrite
                    && await VolumeLease.WasHeldAsync(domain, slot, membership.Identity.HostId) != false;
                if (mayBeExclusive.Value)
                {
                    // The lease expired with the previous process, and another host may hold it. A corrupt lease is treated alike: a
                    // volume can be activated again, but a second writer would go unnoticed.
                    log.Warn($"volume {volume.Name} was active exclusively and was not reactivated; activate it again");
                    isChecked &= GiveUp(slot, view, volume);
                    continue;
                }
                await exporter.ServeAsync(view, volume, slot, mode == ActivationMode.ReadOnly, again: true);
                waiting.Remove(slot);
                Volatile.Write(ref progressedAt, clock.GetTimestamp());
                log.Info($"serving volume {volume.Name} again");
            }
            catch (Exception broken) when (broken is Refusal or IOException or ArgumentException)
            {
                if (lacksDevice || broken is IOException && mayBeExclusive is null)
                {
                    // The entry survives the rejoin, and the guest waits until the device returns and the lease can be read.
                    maps.AwaitingDevices = [.. maps.AwaitingDevices, slot];
                }
                // A volume that cannot be served must not keep the others from being restored.
                isChecked &= GiveUp(slot, view, volume);
                log.Error($"volume {volume.Name} was not reactivated: {broken.Message}");
            }
        }
        Postponed = [.. view.Volumes.Where(one => maps.AwaitingDevices.Any(slot => slot == one.Tags.Slot)).Select(one => one.Uuid)];
        return isChecked;
    }

    /// <summary>
    /// R31: also fails the volume's held writes now. The cleanup after joining may be delayed indefinitely by the storage.
    /// </summary>
    bool GiveUp(int slot, DomainView view, VolumeInfo volume)
    {
        GiveUp(slot);
        try
        {
            exporter.Mapped?.FailWaiting(view.Group, view.Group.Find(volume.Name)!);
            return true;
        }
        catch (IOException failed)
        {
            log.Warn($"the held writes of volume {volume.Name} could not be released: {failed.Message}");
            return false;
        }
    }

    /// <summary>Releases slots that will not be served. Their entries are cleared after joining, or by the periodic cleanup.</summary>
    void GiveUp(params ReadOnlySpan<int> slots)
    {
        foreach (var slot in slots)
        {
            waiting.Remove(slot);
            maps.Release(slot);
            maps.MayHaveLeftBehind();
        }
    }

    /// <summary>
    /// R11: sweeps the device-mapper devices that have no entry before any volume is served: their extents may be reallocated.
    /// </summary>
    /// <returns>False if the devices could not be checked.</returns>
    bool Sweep(VolumeMaps mapped, DomainView view, HashSet<int> marked)
    {
        try
        {
            var covered = view.Volumes.Where(volume => volume.Tags.Slot is { } slot && marked.Contains(slot)).Select(volume => volume.Name)
                .Concat(active.All.Select(there => view.Find(there.Volume)?.Name)).ToHashSet();
            SegmentTable? TableOf(LogicalVolume lv) =>
                domain.Devices.Missing(view.Group, lv) is null ? domain.Devices.Table(view.Group, lv) : null;
            foreach (var note in mapped.Sweep(view.Group, lv => covered.Contains(lv.Name), TableOf))
            {
                log.Warn(note);
            }
            return true;
        }
        catch (IOException failed)
        {
            log.Warn($"the device-mapper maps of an earlier run could not be checked: {failed.Message}");
            return false;
        }
    }
}

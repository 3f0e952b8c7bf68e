using Microsoft.Extensions.Logging;

namespace OvirtSpm.Storage.Block.Activation;

/// <summary>Deactivates a volume on request, and clears its activation map entry once no write can land (R8, R11).</summary>
sealed class VolumeDeactivator(
    PoolDomain domain, Membership membership, ActivationMaps maps, ActiveVolumes active, VolumeRestorer restorer, TimeProvider clock,
    ILogger log)
{
    /// <summary>How long a deactivation waits for writes in flight.</summary>
    public static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(10);

    /// <summary>How long to retry an open device. udev opens it briefly after each writer closes it, which prevents its removal.</summary>
    static readonly TimeSpan ScanLimit = TimeSpan.FromSeconds(5);

    static readonly TimeSpan ScanPause = TimeSpan.FromMilliseconds(200);

    /// <param name="slot">
    /// The volume's slot. If given, an entry that a failed activation or creation left behind is cleared, too; no other host can
    /// clear it while this node runs.
    /// </param>
    public async Task DeactivateAsync(Guid volume, int? slot = null, bool force = false)
    {
        var began = clock.GetTimestamp();
        while (await TryDeactivateAsync(volume, slot, force) is { } open)
        {
            if (clock.GetElapsedTime(began) >= ScanLimit)
            {
                throw open;
            }
            await Pause.ForAsync(ScanPause, clock, CancellationToken.None);
        }
    }

    public async Task TryForgetAsync(ActiveVolume there)
    {
        try
        {
            await ForgetAsync(there);
        }
        catch (Exception failed) when (failed is Refusal or IOException)
        {
            // The lease expires with this generation of the host id, and the entry is cleared when the node rejoins.
            log.Warn(failed.Message);
        }
    }

    /// <summary>Drops the volume and the hold on its slot from memory. Nothing is written to the LUN.</summary>
    public void Remove(ActiveVolume there)
    {
        active.Remove(there.Volume);
        maps.Release(there.Slot);
    }

    /// <returns>A refusal if the volume is mapped and open; null once it is deactivated.</returns>
    async Task<Refusal?> TryDeactivateAsync(Guid volume, int? slot, bool force)
    {
        using var turn = await active.Changing.EnterAsync();
        if (active.Find(volume) is not { } there)
        {
            return await ClearLeftoverAsync(slot);
        }
        if (there.Export.OutlivesNode)
        {
            return await UnmapAsync(there, force);
        }
        // Close the socket first: held writes then get no reply, and a connected guest resends them instead of seeing an error.
        await CloseSocketAsync(there, force);
        if (await there.Export.DeactivateAsync(DrainTimeout) is DeactivateOutcome.StillWriting still)
        {
            // R8, R11: the entry stays for as long as a write may land.
            throw Refusal.Unavailable(
                $"volume {volume}: {still.Writes} writes are still in flight on the device. It stays marked active on the LUN; "
                    + "deactivate it again when the storage responds.");
        }
        await ForgetAsync(there);
        return null;
    }

    async Task CloseSocketAsync(ActiveVolume there, bool force)
    {
        var isFirstAttempt = !there.Export.IsClosed;
        var isTaken = isFirstAttempt && force && !there.ReadOnly && await there.Served.UsersAsync(ChainActivator.CloseTimeout) is not [];
        if (isTaken)
        {
            // R10: the next activation may be for another guest, so this one must not return.
            await WriteStamp.WriteAsync(domain.Leases, there.Slot, $"taken {maps.HostId} {membership.Generation} {clock.GetTimestamp()}");
        }
        await there.Served.DisposeAsync();
        if (isFirstAttempt && !isTaken)
        {
            there.Served.ForgetUsers();
        }
    }

    async Task<Refusal?> ClearLeftoverAsync(int? leftover)
    {
        if (!membership.HasSector)
        {
            // R7, R11: the previous process may still have a guest write in the kernel, which could land on reallocated extents.
            throw Refusal.Unavailable("writes from an earlier run of this node are still in flight. "
                + "The volumes it left active stay active until they complete. Try again.");
        }
        if (leftover is not { } slot)
        {
            return null;
        }
        if (restorer.IsPending(slot))
        {
            throw Refusal.Unavailable(
                "this node will serve the volume again once the SPM has resolved an interrupted commit; try again then.");
        }
        if (domain.Devices.MissingOfSlot(slot) is { } absent)
        {
            // R7: without the lock on that device, nothing proves that the previous process's writes to it have completed.
            throw Refusal.Unavailable($"the volume is stored on {absent}, which this host does not see: "
                + "it stays marked active on the LUN until this host sees that device again or reboots.");
        }
        maps.RefuseAwaited(slot);
        // A slot that is already held belongs to a creation on this node, whose writes are in flight.
        if (!maps.TryHold(slot))
        {
            return null;
        }
        try
        {
            if (maps.IsMapped(slot))
            {
                return Refusal.Conflict("the volume is mapped and open on this host, although this node did not activate it. "
                    + "Stop the program that has it open ('dmsetup info' shows the open count), then deactivate it again.");
            }
            if ((await maps.ReadOwnAsync()).Active().Any(entry => entry.Slot == slot))
            {
                await maps.SetAsync(slot, ActivationMode.Inactive, membership.Generation);
            }
            return null;
        }
        finally
        {
            maps.Release(slot);
        }
    }

    /// <returns>A refusal if the device is open; null once it is removed.</returns>
    async Task<Refusal?> UnmapAsync(ActiveVolume there, bool force)
    {
        var outcome = await there.Export.DeactivateAsync(DrainTimeout);
        if (outcome is DeactivateOutcome.Open && force)
        {
            // R8: cut the device off from its extents, even though it stays open.
            outcome = await there.Export.CutOffAsync(DrainTimeout);
        }
        if (outcome is DeactivateOutcome.StillWriting)
        {
            throw Refusal.Unavailable($"volume {there.Volume}: writes are still in flight on the device. "
                + "It stays marked active on the LUN; deactivate it again when the storage responds.");
        }
        if (outcome is not DeactivateOutcome.Returned)
        {
            return Refusal.Conflict($"volume {there.Volume} is open on this host: "
                + $"stop the guest or program that has {there.Served.SocketPath} open, then deactivate it again.");
        }
        await ForgetAsync(there);
        return null;
    }

    /// <summary>Releases the lease and then clears the entry, after which the slot may be reused. All writes must have completed.</summary>
    async Task ForgetAsync(ActiveVolume there)
    {
        if (there.Lease is { } lease && await lease.ReleaseAsync() is { } why)
        {
            throw Refusal.Unavailable(
                $"the lease of volume {there.Volume} was not released: {why}. Deactivate it again when the storage responds.");
        }
        // Update the LUN before memory, so that the deactivation can be repeated if this write fails.
        await maps.SetAsync(there.Slot, ActivationMode.Inactive, membership.Generation);
        Remove(there);
    }
}

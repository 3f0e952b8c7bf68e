using Microsoft.Extensions.Logging;

namespace OvirtSpm.Storage.Block.Activation;

/// <summary>Deactivates a volume on request, and clears its activation map entry once no write can land (R8, R11).</summary>
sealed class VolumeDeactivator(
    PoolDomain domain, Membership membership, ActivationMaps maps, ActiveVolumes active, VolumeRestorer restorer, TimeProvider clock,
    ILogger log)
{
    /// <summary>How long a deactivation waits for writes that the device has not returned.</summary>
    public static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(10);

    /// <summary>udev opens a map for a moment whenever a program that wrote to it closes it, and the kernel removes no open one. A guest has it open for longer.</summary>
    static readonly TimeSpan ScanLimit = TimeSpan.FromSeconds(5);

    static readonly TimeSpan ScanPause = TimeSpan.FromMilliseconds(200);

    /// <param name="slot">The volume's, so that an entry is cleared, too, whose last write failed when an activation or a creation
    /// ended: nobody else could ever clear it while this node runs.</param>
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
            // The lease ends with this life of the host id; the entry is cleared when the node comes back.
            log.Warn(failed.Message);
        }
    }

    /// <summary>Drops the volume and the hold on its slot from memory. Nothing is written to the LUN.</summary>
    public void Remove(ActiveVolume there)
    {
        active.Remove(there.Volume);
        maps.Release(there.Slot);
    }

    /// <returns>Why not, where the kernel maps the volume and has it open; null when it is done.</returns>
    async Task<Refusal?> TryDeactivateAsync(Guid volume, int? slot, bool force)
    {
        await active.Changing.WaitAsync();
        try
        {
            if (active.Find(volume) is not { } there)
            {
                return await ClearLeftoverAsync(slot);
            }
            if (there.Export.OutlivesNode)
            {
                return await UnmapAsync(there, force);
            }
            // The server first: what is held stays unanswered, so a guest that is still there sends it again instead of seeing an error.
            await there.Served.DisposeAsync();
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
        finally
        {
            active.Changing.Release();
        }
    }

    async Task<Refusal?> ClearLeftoverAsync(int? leftover)
    {
        if (!membership.HasSector)
        {
            // R7, R11: a guest's write of that life may be in the kernel. It would land on what is somebody else's by then.
            throw Refusal.Unavailable("writes from an earlier run of this node are still in flight. "
                + "The volumes it left active stay active until they complete. Try again.");
        }
        // Held: a creation on this node has its writes on their way.
        if (leftover is not { } slot)
        {
            return null;
        }
        if (restorer.IsPending(slot))
        {
            throw Refusal.Unavailable(
                "this node will serve the volume again once the SPM has resolved an interrupted commit; try again then.");
        }
        if (!maps.TryHold(slot))
        {
            return null;
        }
        try
        {
            if (domain.Devices.MissingOfSlot(slot) is { } absent)
            {
                // R7: nothing proves that a former life's writes have returned from there.
                throw Refusal.Unavailable($"the volume is stored on {absent}, which this host does not see: "
                    + "it stays marked active on the LUN until this host sees that device again or reboots.");
            }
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

    /// <returns>Why not: it is open. Null when it is done.</returns>
    async Task<Refusal?> UnmapAsync(ActiveVolume there, bool force)
    {
        var outcome = await there.Export.DeactivateAsync(DrainTimeout);
        if (outcome is DeactivateOutcome.Open && force)
        {
            // R8: nothing reaches its extents any more, whoever goes on writing.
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

    /// <summary>Every write has returned. The lease before the entry: without one its place may become another volume's.</summary>
    async Task ForgetAsync(ActiveVolume there)
    {
        if (there.Lease is { } lease && await lease.ReleaseAsync() is { } why)
        {
            throw Refusal.Unavailable(
                $"the lease of volume {there.Volume} was not released: {why}. Deactivate it again when the storage responds.");
        }
        // Forgotten only when the LUN says so, too: otherwise nobody could clear the entry when this write fails.
        await maps.SetAsync(there.Slot, ActivationMode.Inactive, membership.Generation);
        Remove(there);
    }
}

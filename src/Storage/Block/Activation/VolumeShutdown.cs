using Microsoft.Extensions.Logging;

namespace OvirtSpm.Storage.Block.Activation;

/// <summary>Stops serving volumes that guests may still use: at a stop, or after a confirmed death, a fence or a revert.</summary>
sealed class VolumeShutdown(
    PoolDomain domain, Membership membership, ActivationMaps maps, ActiveVolumes active, VolumeExporter exporter,
    VolumeDeactivator deactivator, ILogger log)
{
    /// <summary>Closes the sockets when the node stops, so that guests wait to reconnect. The entries on the LUN stay (R11).</summary>
    public async Task CloseAsync()
    {
        using var turn = await active.Changing.EnterAsync();
        // R8: a volume activated later would be written while the release of the host id waits for all writes to complete.
        active.Close();
        // Mapped volumes keep working without this process, and the next one restores them. Only their held writes are released.
        await Task.WhenAll(active.All.Where(there => there.Export.OutlivesNode).Select(there => there.Served.DisposeAsync().AsTask()));
        foreach (var there in active.All.Where(there => !there.Export.OutlivesNode))
        {
            // Close the socket first, so that the guest resends held and in-flight requests after reconnecting.
            await there.Served.DisposeAsync();
            if (await there.Export.DeactivateAsync(VolumeDeactivator.DrainTimeout) is DeactivateOutcome.Returned && there.IsExclusive)
            {
                // An exclusive volume is not restored after a restart: another host may hold its lease by then.
                await deactivator.TryForgetAsync(there);
            }
        }
    }

    /// <summary>Disconnects the guests of a node that exits without <see cref="CloseAsync"/>. Nothing is written to the LUN.</summary>
    /// <remarks>Guests then resend their pending requests, which would otherwise fail when the process closes the device.</remarks>
    public async Task HangUpAsync()
    {
        using var turn = await active.Changing.EnterAsync();
        if (!active.IsClosed)
        {
            active.Close();
            await Task.WhenAll(active.All.Select(there => there.Served.DisposeAsync().AsTask()));
        }
    }

    /// <summary>R11: stops serving the volumes that are no longer marked active here, because this host was confirmed dead.</summary>
    /// <remarks>
    /// Their extents may have been reallocated, or have another writer. Needs no host id, which may have been reassigned, too.
    /// </remarks>
    /// <returns>False if the call must be repeated: the map could not be read, or a write is still in flight.</returns>
    public async Task<bool> DropUnmarkedAsync()
    {
        var served = active.All;
        if (served.Count == 0)
        {
            return true;
        }
        HostActivations own;
        try
        {
            // Read outside the lock, so that the node can stop even if its storage hangs.
            own = await maps.ReadOwnAsync();
        }
        catch (IOException failed)
        {
            // An unreadable map is no reason to take the disks from the guests.
            log.Warn("the activation map could not be read, so it is unknown whether the volumes served here are still marked active: "
                + failed.Message);
            return false;
        }
        using var turn = await active.Changing.EnterAsync();
        // Volumes activated after the map was read are not in it, so consider only those that were already served.
        var unmarked = served.Where(there => ReferenceEquals(active.Find(there.Volume)?.Export, there.Export)
            && !own.IsOwn(there.Slot, membership.Identity.MapOwner));
        return await DropAsync([.. unmarked], "is no longer marked active here, because this host was confirmed dead");
    }

    /// <summary>R40, R65: ends all I/O of this boot's guests, also through the maps that an earlier process has left.</summary>
    /// <returns>False if the call must be repeated, because a write is still in flight.</returns>
    /// <exception cref="IOException">The kernel's maps could not be changed.</exception>
    public async Task<bool> DropFencedAsync()
    {
        var why = $"may have another writer, because this host {(domain.Halt.IsWithdrawal ? "has withdrawn" : "was fenced")}";
        // A change that holds the lock may wait for the storage or a guest, so the writes are stopped first.
        var stopping = CutOff([.. active.All], why);
        using var turn = await active.Changing.EnterAsync();
        await stopping;
        var isDone = await DropAsync([.. active.All], why);
        // Without a layout to compare it with, every open map is cut off.
        exporter.Mapped?.Sweep(domain.Latest, isCovered: lv => active.All.Any(there => $"{there.Volume}" == lv.Name), _ => null);
        return isDone;
    }

    /// <summary>R57: stops serving every volume, also those that the kernel maps. Nothing is written to the LUN.</summary>
    public async Task DropAllAsync()
    {
        using var turn = await active.Changing.EnterAsync();
        await DropAsync([.. active.All], "is on storage that has been reverted");
    }

    /// <summary>Cuts off every export without awaiting any: until then, each could write to reallocated extents.</summary>
    /// <remarks>The guests get an error at once instead of waiting to reconnect.</remarks>
    Task<DeactivateOutcome[]> CutOff(List<ActiveVolume> volumes, string why)
    {
        foreach (var there in volumes.Where(there => !there.Export.IsClosed))
        {
            log.Error($"volume {there.Volume} {why}; it is no longer served");
        }
        return Task.WhenAll(volumes.Select(there => there.Export.CutOffAsync(VolumeDeactivator.DrainTimeout)));
    }

    async Task<bool> DropAsync(List<ActiveVolume> unmarked, string why)
    {
        var closing = CutOff(unmarked, why);
        await Task.WhenAll(unmarked.Select(there => there.Served.DisposeAsync().AsTask()));
        var done = true;
        foreach (var (there, returned) in unmarked.Zip(await closing))
        {
            if (returned is DeactivateOutcome.StillWriting still)
            {
                log.Warn($"volume {there.Volume}: {still.Writes} writes are still in flight on the device");
                done = false;
                continue;
            }
            if (there.Lease is { } lease)
            {
                // The lease is not released on the LUN: without the entry, its sectors may belong to another volume.
                await lease.EndAsync(() => Task.CompletedTask);
            }
            deactivator.Remove(there);
        }
        return done;
    }
}

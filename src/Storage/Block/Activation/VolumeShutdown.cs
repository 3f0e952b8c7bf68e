using Microsoft.Extensions.Logging;

namespace OvirtSpm.Storage.Block.Activation;

/// <summary>Stops serving volumes that guests may still use: when the node stops, or after this host was declared dead.</summary>
sealed class VolumeShutdown(
    PoolDomain domain, Membership membership, ActivationMaps maps, ActiveVolumes active, VolumeDeactivator deactivator, ILogger log)
{
    /// <summary>The node ends: sockets close, so that guests wait for it to come back; the entries on the LUN stay (R11).</summary>
    public async Task CloseAsync()
    {
        await active.Changing.WaitAsync();
        try
        {
            // R8: what were activated after this would be written while the host id waits for all writes to return.
            active.Close();
            // What the kernel maps goes on without this process: its entry stays, and the next life finds both. Only what waits behind its end ends.
            await Task.WhenAll(active.All.Where(there => there.Export.OutlivesNode).Select(there => there.Served.DisposeAsync().AsTask()));
            foreach (var there in active.All.Where(there => !there.Export.OutlivesNode))
            {
                // The socket first: what is held or under way is then repeated by the guest's reconnect instead of failing.
                await there.Served.DisposeAsync();
                if (await there.Export.DeactivateAsync(VolumeDeactivator.DrainTimeout) is DeactivateOutcome.Returned && there.IsExclusive)
                {
                    // Unlike the others it does not come back with the node: another host may have its lease by then.
                    await deactivator.TryForgetAsync(there);
                }
            }
        }
        finally
        {
            active.Changing.Release();
        }
    }

    /// <summary>For a node that ends without <see cref="CloseAsync"/>: guests lose the connection and send again what was not answered. On the LUN nothing is changed.</summary>
    /// <remarks>Without this, their requests would fail with the device that the process closes next.</remarks>
    public async Task HangUpAsync()
    {
        await active.Changing.WaitAsync();
        try
        {
            if (!active.IsClosed)
            {
                active.Close();
                await Task.WhenAll(active.All.Select(there => there.Served.DisposeAsync().AsTask()));
            }
        }
        finally
        {
            active.Changing.Release();
        }
    }

    /// <summary>Stops serving what the LUN does not mark as ours any more: somebody confirmed this machine dead while it was not (R11).</summary>
    /// <remarks>Its extents may be another volume's by now, or another host's to write. Needs no host id: it may have been given away, too.</remarks>
    /// <returns>False when it has to be asked again: the map could not be read, or a write has not returned.</returns>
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
        await active.Changing.WaitAsync();
        try
        {
            // What was activated since is not in that reading: only what was served before it and still is.
            return await DropAsync([.. served.Where(there => ReferenceEquals(active.Find(there.Volume)?.Export, there.Export)
                && !own.IsOwn(there.Slot, membership.Identity.MapOwner))]);
        }
        finally
        {
            active.Changing.Release();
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
        var closing = unmarked.Select(there => there.Export.CutOffAsync(VolumeDeactivator.DrainTimeout)).ToList();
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
            deactivator.Remove(there);
        }
        return done;
    }
}

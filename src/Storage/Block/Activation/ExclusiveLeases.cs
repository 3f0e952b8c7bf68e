using Microsoft.Extensions.Logging;

namespace OvirtSpm.Storage.Block.Activation;

/// <summary>Acquires the leases of exclusive volumes, and closes a volume when its lease expires.</summary>
sealed class ExclusiveLeases(
    PoolDomain domain, Membership membership, ActiveVolumes active, VolumeDeactivator deactivator, TimeProvider clock, ILogger log)
{
    public async Task<VolumeLease?> LeaseForAsync(VolumeInfo volume, int slot, bool readOnly, bool exclusive)
    {
        if (exclusive)
        {
            return await VolumeLease.AcquireAsync(domain, membership, volume, slot, clock);
        }
        if (!readOnly && await VolumeLease.WasHeldAsync(domain, slot, membership.Identity.HostId) == true)
        {
            // A killed process of this host left the lease held. Release it, or the next restart would treat the volume as exclusive.
            var left = await VolumeLease.AcquireAsync(domain, membership, volume, slot, clock);
            if (await left.ReleaseAsync() is { } why)
            {
                throw Refusal.Unavailable($"this host still holds the lease of volume {volume.Name} from an earlier run and could not "
                    + $"release it: {why}. Try again.");
            }
        }
        return null;
    }

    /// <summary>Closes an exclusive volume when its lease expires, because another host may acquire it after the deadline.</summary>
    public async Task WatchAsync(ActiveVolume there, VolumeLease lease)
    {
        await lease.LapsedAsync();
        if (!there.Export.IsClosed)
        {
            log.Error($"volume {there.Volume} was active exclusively and has been closed: this host's id was not renewed, "
                + "and the volume lease expires with it");
        }
        // R21: the lease may also expire while a deactivation waits for a write. The watchdog is disarmed once that write completes.
        var returned = there.Export.DeactivateAsync(VolumeDeactivator.DrainTimeout);
        await lease.EndAsync(async () =>
        {
            if (await returned is DeactivateOutcome.StillWriting still)
            {
                await still.AllReturned;
            }
        });
        await there.Served.DisposeAsync();
        using var turn = await active.Changing.EnterAsync();
        if (!active.IsClosed && ReferenceEquals(active.Find(there.Volume), there))
        {
            await deactivator.TryForgetAsync(there);
            // An entry that could not be cleared is cleared when the node rejoins, or by another deactivation.
            deactivator.Remove(there);
        }
    }
}

using System.Collections.Concurrent;
using OvirtSpm.Monitor.Guests;
using OvirtSpm.Monitor.Watermark;
using OvirtSpm.Storage.Block.Activation;

namespace OvirtSpm.Storage.Block.Hosting;

/// <summary>
/// Checks whether a guest that hit an I/O error may use its volume again: it must still be active on this host, and its devices must
/// respond.
/// </summary>
/// <remarks>
/// The guest retries its failed requests as soon as it resumes. While it was paused, this host may have been confirmed dead, and the
/// extents reallocated or the volume activated elsewhere (R11). The probe therefore reads the activation map from the LUN.
/// </remarks>
sealed class StorageProbe(Guid domain, Membership membership, ActivationMaps maps, ActiveVolumes active) : IStorageProbe
{
    readonly ConcurrentDictionary<Guid, SemaphoreSlim> gates = [];

    public async ValueTask<StorageHealth> ProbeAsync(VolumeKey volume, CancellationToken stop)
    {
        // Run one probe per volume at a time, so that hung reads do not pile up. A later caller waits for the earlier probe but runs its
        // own, because that result may be stale (R11, R12).
        var turn = await gates.GetOrAdd(volume.Volume, _ => new SemaphoreSlim(1)).EnterAsync(stop);
        return await CheckAsync(volume, turn).WaitAsync(stop);
    }

    async Task<StorageHealth> CheckAsync(VolumeKey volume, Turn turn)
    {
        using (turn)
        {
            return await CheckAsync(volume);
        }
    }

    async Task<StorageHealth> CheckAsync(VolumeKey volume)
    {
        if (volume.Domain != domain || active.Find(volume.Volume) is not { } there || there.Export.IsClosed)
        {
            return new StorageHealth.Broken("its volume is no longer active on this host, so it is not resumed");
        }
        try
        {
            // Read a sector of the volume on each of its devices, because the failed path or array may not be the one with the leases.
            foreach (var segment in there.Export.Table.Segments.DistinctBy(segment => segment.Device))
            {
                await segment.Device.ReadAsync(segment.DeviceOffsetBytes, new byte[segment.Device.SectorSize]);
            }
            var own = await maps.ReadOwnAsync();
            // R11: require a valid entry for the volume's access. An unreadable map does not prove that this host may use it.
            var use = own.UseOf(there.Slot);
            var isMarked = use == SlotUse.ReadWrite || there.ReadOnly && use == SlotUse.ReadOnly;
            if (!isMarked || !own.IsOwn(there.Slot, membership.Identity.MapOwner) || await maps.IsFencedAsync())
            {
                var access = there.ReadOnly ? "reading" : "writing";
                return new StorageHealth.Broken($"its volume is not marked as active for {access} on this host, so it is not resumed");
            }
        }
        catch (IOException failed)
        {
            return new StorageHealth.Broken(failed.Message);
        }
        // R12: without a host id, running guests continue but paused ones are not resumed. Check this last, as the reads may have been
        // slow.
        if (!membership.IsValid)
        {
            return new StorageHealth.Broken("this node does not currently hold its host id, so it is not resumed");
        }
        return ReferenceEquals(active.Find(volume.Volume), there) && !there.Export.IsClosed
            ? new StorageHealth.Healthy()
            : new StorageHealth.Broken("its volume is being deactivated");
    }
}

using OvirtSpm.Guests.Records;
using OvirtSpm.Storage.Block.Activation;

namespace OvirtSpm.Storage.Block.Hosting;

/// <summary>Reads and writes guest volumes on a LUN. They never get a socket or a device that another program could open (H9).</summary>
sealed class LunGuestVolumes(PoolDomain domain, Membership membership, ActivationMaps maps, TimeProvider clock) : IGuestVolumes
{
    public async Task<IReadOnlyDictionary<Guid, GuestRecord>> ScanAsync(IReadOnlyList<VolumeInfo> volumes)
    {
        var before = await LunReader.ViewAsync(domain);
        var records = await RecordScan.ReadAsync(volumes, volume => GuestRecord.ReadAsync(TableOf(domain, volume, before)));
        // Nothing has kept the extents from being freed and given to a disk during the reads.
        var after = await LunReader.ViewAsync(domain);
        return volumes.Where(volume => records.ContainsKey(volume.Uuid) && IsInPlace(volume, before, after))
            .ToDictionary(volume => volume.Uuid, volume => records[volume.Uuid]);
    }

    public async Task<T> ReadAsync<T>(VolumeInfo volume, Func<SegmentTable, Task<T>> read)
    {
        var table = await TableAsync(volume);
        var result = await read(table);
        // Nothing has kept the extents from being freed and given to a disk during the read.
        return table.IsPrefixOf(await TableAsync(volume)) ? result : throw IGuestVolumes.Busy(volume);
    }

    /// <summary>R10: writes the entry, reads the other hosts' maps, and only then the metadata.</summary>
    public async Task<T> ChangeAsync<T>(VolumeInfo volume, Func<SegmentTable, Task<T>> change)
    {
        var (slot, generation) = (volume.Tags.Slot!.Value, membership.Generation);
        if (!maps.TryHold(slot))
        {
            throw IGuestVolumes.Busy(volume);
        }
        try
        {
            await maps.SetAsync(slot, ActivationMode.Working, generation);
            if ((await maps.ReadAllAsync()).OtherWriters(slot, maps.HostId) is [var other, ..] others)
            {
                throw Refusal.Blocked($"{volume.Alias} is being changed by host id {other.Host}; try again. "
                    + VolumeUsers.IfDead(other.Host), SlotUser.Fenceable(others));
            }
            var view = await LunReader.SettledViewAsync(domain, clock, volume.Name);
            RelocationFollower.RefuseRelocating(view.Group, volume.Uuid);
            return await change(TableOf(domain, volume, view));
        }
        finally
        {
            // A failed write leaves an entry behind, which the node's periodic maintenance clears.
            await maps.SetAsync(slot, ActivationMode.Inactive, generation)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            maps.Release(slot);
        }
    }

    bool IsInPlace(VolumeInfo volume, DomainView before, DomainView after)
    {
        try
        {
            return TableOf(domain, volume, before).IsPrefixOf(TableOf(domain, volume, after));
        }
        catch (Refusal)
        {
            return false;
        }
    }

    async Task<SegmentTable> TableAsync(VolumeInfo volume) => TableOf(domain, volume, await LunReader.ViewAsync(domain, volume.Name));

    static SegmentTable TableOf(PoolDomain domain, VolumeInfo volume, DomainView view)
    {
        IGuestVolumes.RequireSame(volume, view.Find(volume.Uuid));
        domain.Devices.Require(view.Group, volume.Name);
        return domain.Devices.Table(view.Group, view.Group.Find(volume.Name)!);
    }
}

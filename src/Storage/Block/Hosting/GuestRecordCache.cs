using System.Collections.Concurrent;
using OvirtSpm.Guests.Definitions;

namespace OvirtSpm.Storage.Block.Hosting;

/// <summary>H18: the guests' records that this host has read, for as long as no host has written its activation map.</summary>
/// <remarks>This spares the reads in a pool with an earlier release, whose nodes write no <see cref="RecordChanges"/>.</remarks>
/// <param name="tableOf">Locates a guest volume in a view, or refuses one that was deleted or moved.</param>
sealed class GuestRecordCache(PoolDomain domain, ActivationMaps maps, Func<VolumeInfo, DomainView, SegmentTable> tableOf)
{
    readonly SemaphoreSlim scanning = new(1);
    readonly ConcurrentDictionary<Guid, Reading> kept = [];

    /// <summary>The maps as they were before all of <see cref="kept"/> was read.</summary>
    ActivationTable? mapsBefore;

    /// <inheritdoc cref="IGuestVolumes.ScanAsync"/>
    public async Task<IReadOnlyDictionary<Guid, GuestRecord>> ScanAsync(IReadOnlyList<VolumeInfo> volumes)
    {
        // A caller that waits here finds what the earlier one has read.
        await scanning.WaitAsync();
        try
        {
            var entries = await maps.ReadAllAsync();
            if (mapsBefore is null || !entries.HasSameSectors(mapsBefore))
            {
                kept.Clear();
                mapsBefore = entries;
            }
            var readings = await ReadAsync(volumes);
            foreach (var volume in volumes.Where(volume => readings.ContainsKey(volume.Uuid)))
            {
                // A host that has an entry may write the record without a further change to its map.
                if (entries.UsersOf(volume.Tags.Slot!.Value) is [])
                {
                    kept[volume.Uuid] = readings[volume.Uuid];
                }
            }
            return readings.ToDictionary(one => one.Key, one => one.Value.Record);
        }
        finally
        {
            scanning.Release();
        }
    }

    /// <summary>Call this for a record that is read by itself. Damage that this read finds must show in the next scan, too.</summary>
    public void Forget(VolumeInfo volume) => kept.TryRemove(volume.Uuid, out _);

    async Task<Dictionary<Guid, Reading>> ReadAsync(IReadOnlyList<VolumeInfo> volumes)
    {
        var readings = new Dictionary<Guid, Reading>(kept);
        var unknown = volumes.Where(volume => !readings.ContainsKey(volume.Uuid)).ToList();
        var view = await LunReader.ViewAsync(domain);
        if (unknown is not [])
        {
            var before = view;
            var records = await RecordScan.ReadAsync(unknown, volume => GuestRecord.ReadAsync(tableOf(volume, before)));
            foreach (var volume in unknown.Where(volume => records.ContainsKey(volume.Uuid)))
            {
                readings[volume.Uuid] = new Reading(tableOf(volume, before), records[volume.Uuid]);
            }
            // Nothing has kept the extents from being freed and given to a disk during the reads.
            view = await LunReader.ViewAsync(domain);
        }
        return volumes.Where(volume => readings.TryGetValue(volume.Uuid, out var reading) && IsInPlace(volume, reading, view))
            .ToDictionary(volume => volume.Uuid, volume => readings[volume.Uuid]);
    }

    bool IsInPlace(VolumeInfo volume, Reading reading, DomainView view)
    {
        try
        {
            return reading.Table.IsPrefixOf(tableOf(volume, view));
        }
        catch (Refusal)
        {
            return false;
        }
    }

    sealed record Reading(SegmentTable Table, GuestRecord Record);
}

using OvirtSpm.Leases.OnDisk;
using OvirtSpm.Node.LeaseService;

namespace OvirtSpm.Storage.Block.Repair;

/// <summary>Replaces the damaged sectors of the host ids and of the leases with free ones.</summary>
static class LockspaceRepair
{
    /// <returns>The host ids that were freed.</returns>
    public static async Task<IReadOnlyList<int>> FreeHostIdsAsync(PoolDomain domain, HostRecordPair[] records)
    {
        List<int> freed = [];
        var geometry = domain.Geometry;
        var area = await RecordRepair.ReadAsync(domain.Ids, 0, geometry.AlignBytes);
        for (var id = 1; id <= geometry.MaxHosts; id++)
        {
            var sector = area.AsSpan((int)geometry.HostIdOffset(id), geometry.SectorSize);
            if (IsDamaged(LeaderKind.HostId, sector))
            {
                var timeout = id is >= OfflineHostIds.First and <= OfflineHostIds.Last ? 1 : domain.Tags.IoTimeoutSeconds;
                var free = LockspaceFormat.Fresh(geometry, LeaseName.Of(domain.Lockspace), timeout);
                // R28: a generation is never used twice.
                var generation = records.ElementAtOrDefault(id - 1)?.Newest?.Generation ?? 0;
                sector.Clear();
                (generation == 0 ? free : free with { OwnerId = (ulong)id, OwnerGeneration = generation }).Format(sector);
                freed.Add(id);
            }
        }
        await (freed is [] ? default : domain.Ids.WriteAsync(0, area));
        return freed;
    }

    /// <summary>
    /// Repairs the SPM lease and the volume leases. A volume's lease is examined only if its leader record is damaged, because reading them
    /// all could mean 2 GiB.
    /// </summary>
    public static async Task FreeLeasesAsync(PoolDomain domain, TimeProvider clock)
    {
        await FreeLeaseAsync(domain, domain.SpmLeaseOffset, IControlArea.SpmResource, clock);
        foreach (var volume in domain.Group.LogicalVolumes)
        {
            if (VolumeTags.Parse(volume.Tags, out _) is { IsUsable: true, Slot: { } slot } && SlotGeometry.LeaseOffsetBytes(slot) is var at
                && IsDamaged(LeaderKind.Resource, await RecordRepair.ReadAsync(domain.Leases, at)))
            {
                await FreeLeaseAsync(domain, at, volume.Name, clock);
            }
        }
    }

    static bool IsDamaged(LeaderKind kind, ReadOnlySpan<byte> sector) =>
        LeaderRecord.TryParse(kind, sector, out _) is RecordError.WrongMagic or RecordError.WrongChecksum;

    static async Task FreeLeaseAsync(PoolDomain domain, long offset, string name, TimeProvider clock)
    {
        var faults = await new LeaseRepair(domain, domain.Leases, offset, name, clock).FindAsync();
        if (faults is [])
        {
            return;
        }
        var area = await RecordRepair.ReadAsync(domain.Leases, offset, domain.Geometry.AlignBytes);
        foreach (var fault in faults)
        {
            fault.After.CopyTo(area, fault.OffsetBytes);
        }
        new RequestRecord(RequestRecord.CurrentVersion, 0, 0).Format(area.AsSpan((int)domain.Geometry.RequestOffset, domain.SectorSize));
        // The leader record comes last, so that an interrupted repair finds the lease damaged again.
        await domain.Leases.WriteAsync(offset + domain.SectorSize, area.AsMemory(domain.SectorSize));
        await domain.Leases.WriteAsync(offset, area.AsMemory(0, domain.SectorSize));
    }
}

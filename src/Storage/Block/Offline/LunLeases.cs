using OvirtSpm.Leases.OnDisk;
using OvirtSpm.Node.Offline;

namespace OvirtSpm.Storage.Block.Offline;

/// <summary>The leases of an oVirt domain on a LUN.</summary>
sealed class LunLeases(StorageDomain domain) : IOvirtLeases
{
    public string Path => domain.Lun.Path;

    public ILeaseArea Ids => domain.Ids;

    public LeaseTiming Timing => domain.Timing;

    public string Lockspace => domain.Lockspace;

    public LeaseGeometry Geometry => domain.Geometry;

    public ILeaseArea Leases => domain.Leases;

    public long SpmLeaseOffset => domain.SpmLeaseOffset;

    public bool TryLockHostId(int hostId) => domain.Lun.TryLock(domain.IdsOffset + Geometry.HostIdOffset(hostId), domain.Lun.SectorSize);

    public Task WhenAllWritesReturnedAsync() => domain.Lun.WhenAllWritesReturnedAsync();
}

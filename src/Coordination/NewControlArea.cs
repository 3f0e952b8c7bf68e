using OvirtSpm.Formats.Domain;
using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Coordination;

/// <summary>Formats the leases and records of a new pool.</summary>
/// <param name="Pool">The pool's UUID, as distinct from the domain's.</param>
sealed record NewControlArea(ILeaseArea Ids, ILeaseArea Leases, ILeaseArea ExternalLeases, ILeaseArea Spm, Guid Domain, Guid Pool)
{
    /// <summary>Formats all areas. The superblock is written last, so its presence proves that the rest is complete.</summary>
    public async Task FormatAsync(int poolVersion, int ioTimeoutSeconds, DateTimeOffset now)
    {
        var (geometry, lockspace) = (LeaseGeometry.For(Ids.SectorSize, (int)DomainLimits.AlignmentBytes), Domain.ToString());
        await LockspaceFormat.InitialiseAsync(Ids, geometry, lockspace, id => id is >= OfflineHostIds.First and <= OfflineHostIds.Last ? 1 : ioTimeoutSeconds);
        await ResourceFormat.InitialiseAsync(
            Leases, DomainLimits.SpmLeaseSlot * DomainLimits.AlignmentBytes, geometry, lockspace, IControlArea.SpmResource);
        await LeaseIndexStore.WriteWholeAsync(ExternalLeases, lockspace, now, new Dictionary<int, XleasesRecord>());
        var superblock = new Superblock(Pool, Domain, SpmLayout.Create(Spm.SectorSize)) { Version = poolVersion };
        foreach (var write in SpmVolumeCreation.Writes(superblock))
        {
            await Spm.WriteAsync(write.OffsetBytes, write.Bytes);
        }
    }
}

using OvirtSpm.Formats.Domain;
using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Coordination;

/// <summary>Makes the leases and records that every pool begins with.</summary>
/// <param name="Pool">The pool's own uuid.</param>
sealed record NewGround(ILeaseArea Ids, ILeaseArea Leases, ILeaseArea ExternalLeases, ILeaseArea Spm, Guid Domain, Guid Pool)
{
    /// <summary>The superblock comes last: whoever finds one may rely on everything else.</summary>
    public async Task FormatAsync(int ioTimeoutSeconds, DateTimeOffset now)
    {
        var (geometry, lockspace) = (LeaseGeometry.For(Ids.SectorSize, (int)DomainLimits.AlignmentBytes), Domain.ToString());
        await LockspaceFormat.InitialiseAsync(Ids, geometry, lockspace, id => id is >= OfflineHostIds.First and <= OfflineHostIds.Last ? 1 : ioTimeoutSeconds);
        await ResourceFormat.InitialiseAsync(
            Leases, DomainLimits.SpmLeaseSlot * DomainLimits.AlignmentBytes, geometry, lockspace, IControlArea.SpmResource);
        await LeaseIndexStore.WriteWholeAsync(ExternalLeases, lockspace, now, new Dictionary<int, XleasesRecord>());
        await FormatRecordsAsync();
    }

    /// <summary>Ours alone, for a domain whose leases are another's.</summary>
    public async Task FormatRecordsAsync()
    {
        foreach (var write in SpmVolumeCreation.Writes(new Superblock(Pool, Domain, SpmLayout.Create(Spm.SectorSize))))
        {
            await Spm.WriteAsync(write.OffsetBytes, write.Bytes);
        }
    }
}

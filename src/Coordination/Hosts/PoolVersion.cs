using OvirtSpm.Leases.HostId;

namespace OvirtSpm.Coordination.Hosts;

/// <summary>R41: a shared domain's pool version as this process knows it. The SPM raises it once every member is upgraded.</summary>
sealed class PoolVersion(Membership membership)
{
    readonly IControlArea area = membership.ControlArea;
    volatile int current = membership.ControlArea.Superblock.Version;

    public int Current => current;

    /// <summary>The version rises no further. A feature compares <see cref="Current"/> with the version that it needs instead.</summary>
    public bool HasRisen => current >= Superblock.NewestVersion;

    /// <exception cref="Refusal">A later release has raised the version, or the superblock is damaged.</exception>
    public async Task ReadAsync() =>
        current = Math.Max(current, (await SuperblockReading.ReadAsync(area.Spm, area.Uuid, area.Path)).Superblock.Version);

    /// <summary>Whether the records show only upgraded members, and no host is joining whose release is not known yet.</summary>
    public async Task<bool> AreAllUpgradedAsync()
    {
        await membership.RefreshRecordsInUseAsync(membership.Identity.HostId);
        if (membership.Records.Any(Builds.HoldsVersionBack))
        {
            return false;
        }
        // Read the records after the host ids, so that a host that has just joined is found in one of the two.
        var held = await HostWatch.HeldAsync(area);
        await membership.RefreshRecordsAsync();
        return !membership.Records.Any(Builds.HoldsVersionBack) && !held.Any(IsJoining);
    }

    /// <summary>Writes the backup first. The primary decides, so the next call completes a rise that was interrupted.</summary>
    public async Task RaiseAsync(PoolFence fence)
    {
        var sector = new byte[area.Layout.SectorSize];
        (area.Superblock with { Version = Superblock.NewestVersion }).Format(sector);
        var fenced = new FencedArea(area.Spm, fence);
        await fenced.WriteAsync(SpmLayout.SuperblockCopyOffsetBytes, sector);
        await fenced.WriteAsync(SpmLayout.SuperblockOffsetBytes, sector);
        current = Superblock.NewestVersion;
    }

    bool IsJoining(HostHolder holder)
    {
        if (!holder.IsReadable)
        {
            return false;
        }
        var name = $"{holder.Lease!.Resource}";
        return HostIdentity.IsLeaseName(name) && !OfflineHostIds.IsOffline(holder.HostId, name) && !HostRemoval.IsHolder(name)
            && membership.RecordOf(holder.HostId, holder.Lease.OwnerGeneration) is null
            && membership.Keeper!.Hosts.Find(holder.HostId)?.State != HostState.Dead;
    }
}

using OvirtSpm.Leases.HostId;

namespace OvirtSpm.Storage.Files;

/// <summary>F2: removes the entries that a failed host has left in <see cref="VolumeUses"/>, once its disks are in use here.</summary>
/// <remarks>
/// A lock does not name its holder, so such an entry would pass for the owner of the new guest's lock. The entry of a disk that no host has
/// taken over stays: it tells health and the restarts which disks the host had.
/// </remarks>
/// <param name="activeHere">Looks up a volume that this host has active.</param>
sealed class SupersededUses(FileDomain domain, Membership membership, VolumeUses uses, Func<Guid, ActiveFile?> activeHere)
{
    public bool MayBeAlive(VolumeUser user) => membership.Keeper?.Hosts.Find(user.HostId) is not { } host
        || (host.Generation == user.Generation && host.State is HostState.Live or HostState.Unknown or HostState.Unreadable);

    public bool IsDead(VolumeUser user) => membership.Keeper?.Hosts.Find(user.HostId)?.State == HostState.Dead;

    /// <summary>Call this after an activation, with the other hosts' entries that it has met.</summary>
    /// <remarks>The activation has found a writer's file unlocked, so that host need not be proven dead.</remarks>
    public async Task AfterActivationAsync(IReadOnlyList<ActiveFile> chain, List<VolumeUser> met)
    {
        var formerWriters = met.Where(user => user.Writes && user.Volume == chain[0].Volume && !chain[0].ReadOnly)
            .Select(user => user.HostId).ToHashSet();
        if (formerWriters.Count == 0 && !met.Exists(IsDead))
        {
            return;
        }
        bool HasLeftChain(VolumeUser user) =>
            formerWriters.Contains(user.HostId) && !MayBeAlive(user) && chain.Any(layer => layer.Volume == user.Volume);
        try
        {
            await RemoveAsync(await uses.AllAsync(), user => IsDead(user) || HasLeftChain(user));
        }
        catch (IOException)
        {
            // The guest's start must not fail for this. The periodic check removes the entries of a dead host.
        }
    }

    /// <summary>The periodic check. It also covers the disks that were activated before the other host was proven dead.</summary>
    public Task CheckAsync(IReadOnlyList<VolumeUser> all) => RemoveAsync(all, IsDead);

    async Task RemoveAsync(IReadOnlyList<VolumeUser> all, Func<VolumeUser, bool> isGone)
    {
        foreach (var host in all.Where(user => user.HostId != membership.Identity.HostId).GroupBy(user => user.HostId))
        {
            if (!host.Any(isGone))
            {
                continue;
            }
            var files = await domain.Storage.RecentAsync();
            var left = host.ToList();
            // A layer is superseded only after those above it, so each removal may permit another.
            while (left.Find(user => isGone(user) && IsSuperseded(user, left, files)) is { } superseded)
            {
                await uses.RemoveAsync(superseded);
                left.Remove(superseded);
            }
        }
    }

    /// <param name="left">The remaining entries of that host. If only its node has failed, their guests are still running.</param>
    bool IsSuperseded(VolumeUser user, List<VolumeUser> left, FileTable files)
    {
        if (user.Use != VolumeUse.Read)
        {
            return user.Writes && activeHere(user.Volume) is { ReadOnly: false } or { IsBelow: true };
        }
        if (left.Exists(other => files.Find(other.Volume)?.Parent == user.Volume))
        {
            return false;
        }
        if (activeHere(user.Volume) is { } here && (here.IsBelow || !left.Exists(other => other.Writes)))
        {
            return true;
        }
        return files.File(user.Volume) is { } file && !file.Info.Has(VolumeProblemKind.NoFile) && IsUnlocked(file);
    }

    /// <remarks>Unlike <see cref="FileStorage.IsOpen"/>, this takes no lock, which could fail a guest's start on another host.</remarks>
    bool IsUnlocked(FileVolume file)
    {
        try
        {
            using var open = domain.Share.OpenFile(file.Path, readOnly: true, domain.SectorSize, 0);
            return !open.IsLockedByOthers();
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException or Refusal)
        {
            return false;
        }
    }
}

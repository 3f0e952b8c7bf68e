namespace OvirtSpm.Coordination.Hosts;

/// <summary>R41: finds the running nodes that are too old to share a pool with this one. It needs no host id.</summary>
sealed class OldNodes(Membership membership, TimeProvider clock)
{
    readonly Dictionary<int, Sighting> seen = [];

    /// <returns>An old node that holds its host id, unless it has stayed silent for longer than a renewal takes.</returns>
    public async Task<Sighting?> FindAsync()
    {
        var askedAt = clock.GetTimestamp();
        var held = await HostWatch.HeldAsync(membership.ControlArea);
        await membership.RefreshRecordsAsync();
        Sighting? found = null;
        foreach (var holder in held.Where(holder => holder.IsReadable && holder.HostId != membership.Identity.HostId))
        {
            if (membership.RecordOf(holder.HostId, holder.Lease!.OwnerGeneration) is not { } record
                || !Builds.IsMember(record) || Builds.PoolVersionOf(record.Build) > 0)
            {
                continue;
            }
            if (!seen.TryGetValue(holder.HostId, out var last) || !last.Holder.IsUnchanged(holder))
            {
                seen[holder.HostId] = last = new Sighting(holder, record, clock.GetTimestamp(), HasRenewed: last is not null);
            }
            var ioTimeout = TimeSpan.FromSeconds(record.IoTimeoutSeconds);
            if (clock.GetElapsedTime(last.Since, askedAt) <= LeaseTiming.CloneWatchTime(ioTimeout) && found?.HasRenewed != true)
            {
                found = last;
            }
        }
        return found;
    }

    /// <param name="Since">When the host id was first seen in this state.</param>
    /// <param name="HasRenewed">The node is known to run. Otherwise it may have been killed with its host id held.</param>
    public sealed record Sighting(HostHolder Holder, HostRecord Record, long Since, bool HasRenewed);
}

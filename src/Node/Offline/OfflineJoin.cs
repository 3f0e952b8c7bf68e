using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Node.Offline;

/// <summary>Finds a host id for an offline command and acquires it (R20).</summary>
static class OfflineJoin
{
    /// <exception cref="Refusal">Every offline host id is in use or damaged.</exception>
    public static async Task<Membership> JoinAsync(IControlArea controlArea, OfflinePorts ports, OfflineRetry retry, CancellationToken stop)
    {
        // Offline host ids are initialized with T = 1 s, regardless of the pool's T. Joining thus takes seconds, and the lease of a killed
        // command expires quickly.
        var timing = new LeaseTiming(TimeSpan.FromSeconds(1), controlArea.Timing.WatchdogTimeout);
        while (true)
        {
            Refusal? last = null;
            foreach (var id in await OrderAsync(controlArea, ports))
            {
                // Do not limit the duration of a step, because a command may copy a whole disk.
                var guard = controlArea.RefusesLateWrites && ports.KillTimer is { } timer
                    ? new DeadlineEnforcer(WatchdogKind.None, new ServerFence(), timer(), TimeSpan.MaxValue) : null;
                var membership = new Membership(controlArea, ports.Identity(id), timing, ports.BootClock, ports.Choice, guard: guard);
                try
                {
                    var isUnusedHere = membership.TryLockSector() && !membership.HasHeirs();
                    if (isUnusedHere && !await membership.IsHeldByOtherAsync() && await MayUseMapAsync(controlArea, membership.Identity))
                    {
                        await membership.JoinAsync(stop);
                        return membership;
                    }
                }
                catch (Refusal refused) when (refused.Code is RefusalCode.Conflict or RefusalCode.Damaged)
                {
                    last = refused;
                }
                // R7: unlock the unused id, so that other commands can take it.
                membership.UnlockSector();
            }
            if (last is { Code: RefusalCode.Damaged } || !await retry.WaitAsync("other offline commands"))
            {
                throw last ?? Refusal.Conflict(
                    $"all host ids for offline commands ({OfflineHostIds.First} to {OfflineHostIds.Last}) are in use: "
                        + "other commands are running on this LUN. Try again when they have finished.");
            }
        }
    }

    /// <summary>
    /// Prefers the ids that a crashed command on this machine left held, starting with the owner of the SPM lease. The same lease name and
    /// the lock of R7 prove that the command is gone, so there is no wait until it is proven dead.
    /// </summary>
    static async Task<IEnumerable<int>> OrderAsync(IControlArea controlArea, OfflinePorts ports)
    {
        var held = (await new HostWatch(controlArea, ports.BootClock).HeldAsync()).Where(holder => holder.IsReadable)
            .ToDictionary(holder => holder.HostId);
        var sector = new byte[controlArea.SectorSize];
        await controlArea.Leases.ReadAsync(controlArea.SpmLeaseOffset, sector);
        var owner = LeaderRecord.TryParse(LeaderKind.Resource, sector, out var leader) == RecordError.None ? (int)leader!.OwnerId : 0;
        int Rank(int id) => held.TryGetValue(id, out var holder) && holder.Lease!.Resource.ToString() == ports.Identity(id).LeaseName ? (id == owner ? 0 : 1) : 2;
        return Enumerable.Range(OfflineHostIds.First, OfflineHostIds.Last - OfflineHostIds.First + 1).OrderBy(Rank).ToList();
    }

    /// <summary>
    /// R11: rejects a host id whose activation map is damaged or has another machine's entries. The caller then tries the next id.
    /// </summary>
    static async Task<bool> MayUseMapAsync(IControlArea controlArea, HostIdentity identity)
    {
        var own = await StoredActivations.ReadAsync(controlArea, identity.HostId);
        if (!own.IsReadable)
        {
            throw Refusal.Damaged(
                $"the activation map of host id {identity.HostId} is damaged, so volumes may be in use under that host id. 'spm domain check' names the sector.");
        }
        return own.ForeignOwners(identity.MapOwner).All(owner => owner.MachineId == identity.MachineId);
    }
}

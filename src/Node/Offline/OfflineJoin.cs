using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Node.Offline;

/// <summary>Finds a host id for an offline verb and joins with it (R20).</summary>
static class OfflineJoin
{
    /// <exception cref="Refusal">All of these host ids are in use, or none of them can be believed.</exception>
    public static async Task<Membership> JoinAsync(IControlArea ground, OfflinePorts ports, OfflineRetry patience, CancellationToken stop)
    {
        // Its io timeout is 1 s whatever the pool's is: the sectors of these ids were initialised with it, so joining takes seconds, and the lease
        // of a verb that is killed ends soon.
        var timing = new LeaseTiming(TimeSpan.FromSeconds(1), ground.Timing.WatchdogTimeout);
        while (true)
        {
            Refusal? last = null;
            foreach (var id in await OrderAsync(ground, ports))
            {
                // A verb may take as long as a copy does: no step of it is too long.
                var guard = ground.RefusesLateWrites && ports.KillTimer is { } timer ? new DeadlineEnforcer(WatchdogKind.None, new ServerFence(), timer(), TimeSpan.MaxValue) : null;
                var membership = new Membership(ground, ports.Identity(id), timing, ports.BootClock, ports.Choice, guard: guard);
                try
                {
                    var isUnusedHere = membership.TryLockSector() && !membership.HasHeirs();
                    if (isUnusedHere && !await membership.IsHeldByOtherAsync() && await MayUseMapAsync(ground, membership.Identity))
                    {
                        await membership.JoinAsync(stop);
                        return membership;
                    }
                }
                catch (Refusal refused) when (refused.Code is RefusalCode.Conflict or RefusalCode.Damaged)
                {
                    last = refused;
                }
                // R7's lock on an id that is not used would keep other verbs from it.
                membership.UnlockSector();
            }
            if (last is { Code: RefusalCode.Damaged } || !await patience.WaitAsync("other offline commands"))
            {
                throw last ?? Refusal.Conflict(
                    $"all host ids for offline commands ({OfflineHostIds.First} to {OfflineHostIds.Last}) are in use: "
                        + "other commands are running on this LUN. Try again when they have finished.");
            }
        }
    }

    /// <summary>
    /// First what a crashed verb of this machine left, above all the one that has the SPM lease: under its own name and with R7's
    /// lock in hand that life is over, so nobody has to wait until it is proven dead.
    /// </summary>
    static async Task<IEnumerable<int>> OrderAsync(IControlArea ground, OfflinePorts ports)
    {
        var held = (await new HostWatch(ground, ports.BootClock).HeldAsync()).Where(holder => holder.IsBelieved).ToDictionary(holder => holder.HostId);
        var sector = new byte[ground.SectorSize];
        await ground.Leases.ReadAsync(ground.SpmLeaseOffset, sector);
        var owner = LeaderRecord.TryParse(LeaderKind.Resource, sector, out var leader) == RecordError.None ? (int)leader!.OwnerId : 0;
        int Rank(int id) => held.TryGetValue(id, out var holder) && holder.Lease!.Resource.ToString() == ports.Identity(id).LeaseName ? (id == owner ? 0 : 1) : 2;
        return Enumerable.Range(OfflineHostIds.First, OfflineHostIds.Last - OfflineHostIds.First + 1).OrderBy(Rank).ToList();
    }

    /// <summary>R11: an id whose activation map is another machine's, or cannot be believed, is not adopted. There are others.</summary>
    static async Task<bool> MayUseMapAsync(IControlArea ground, HostIdentity identity)
    {
        var own = await StoredActivations.ReadAsync(ground, identity.HostId);
        if (!own.IsReadable)
        {
            throw Refusal.Damaged(
                $"the activation map of host id {identity.HostId} is damaged, so volumes may be in use under that host id. 'spm domain check' names the sector.");
        }
        return own.ForeignOwners(identity.MapOwner).All(owner => owner.MachineId == identity.MachineId);
    }
}

using OvirtSpm.Leases.Resource;

namespace OvirtSpm.Node.Offline;

/// <summary>
/// Holds a host id and the SPM lease of an unadopted oVirt domain for one command. It writes only sanlock's structures, and no host record
/// or activation map.
/// </summary>
/// <remarks>R22, R23: the lease is acquired only if no other host uses the domain. While it is held, VDSM cannot become SPM.</remarks>
sealed class OvirtDomainLease
{
    readonly IOvirtLeases domain;
    readonly LeaseKeeper keeper;
    readonly ResourceLease lease;
    readonly CancellationTokenSource renewing = new();
    readonly Task<LeaseLost> renewal;

    OvirtDomainLease(IOvirtLeases domain, LeaseKeeper keeper, ResourceLease lease)
    {
        (this.domain, this.keeper, this.lease) = (domain, keeper, lease);
        renewal = keeper.RunAsync(renewing.Token);
    }

    /// <summary>Must be checked before every write under this lease.</summary>
    public PoolFence Fence { get; private set; } = null!;

    /// <param name="what">The start of the error messages, e.g. "the domain is not adopted".</param>
    /// <exception cref="Refusal">Another host uses the domain, the SPM lease is held, or a lease is damaged.</exception>
    public static async Task<OvirtDomainLease> TakeAsync(IOvirtLeases domain, OfflinePorts ports, AdoptionOptions options, string what, CancellationToken stop)
    {
        what = $"{domain.Path}: {what}";
        var watch = new HostWatch(domain, ports.BootClock);
        var held = await watch.HeldAsync();
        var identity = ChooseHostId(domain, ports, held) ?? throw Refusal.Conflict(
            $"{what}: the host ids for offline commands ({OfflineHostIds.First} to {OfflineHostIds.Last}) are in use by other hosts or by "
                + "another command on this host. Try again when it has finished.");
        // Ignore this command's own id: the same lease name and the lock of R7 prove that its previous holder is gone.
        held = [.. held.Where(holder => holder.HostId != identity.HostId)];
        await new FormerHosts(domain, ports, what).FreeAsync(held, options, stop);
        var keeper = new LeaseKeeper(
            domain.Ids, domain.Geometry, domain.Lockspace, identity.HostId, identity.LeaseName,
            new LeaseTiming(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(options.WatchdogTimeoutSeconds)), ports.BootClock, ports.Choice, (_, _) => null);
        if (await keeper.JoinAsync(stop) is var joined and not JoinOutcome.Joined)
        {
            throw Refusal.Unavailable(
                $"{what}: host id {identity.HostId} was not acquired: {joined}. Try again, or run 'spm domain check'.");
        }
        var lease = new ResourceLease(
            domain.Leases, domain.SpmLeaseOffset, domain.Geometry, domain.Lockspace, IControlArea.SpmResource, keeper, ports.BootClock,
            ports.Choice);
        var tenure = new OvirtDomainLease(domain, keeper, lease);
        try
        {
            await tenure.LeadAsync(ports, options.Wait, what, stop);
            foreach (var holder in await watch.HeldAsync())
            {
                // Detect hosts that joined in the meantime.
                if (holder.HostId != identity.HostId)
                {
                    throw Refusal.Conflict($"{what}: {holder.Name} has joined in the meantime: oVirt uses this domain (R23). "
                        + "Put it into maintenance there first.");
                }
            }
            return tenure;
        }
        catch
        {
            await tenure.LeaveAsync();
            throw;
        }
    }

    /// <summary>R8: waits for all writes, then releases the lease and the host id, in that order.</summary>
    public async Task LeaveAsync()
    {
        Fence?.Close("the command has finished");
        await domain.WhenAllWritesReturnedAsync();
        if (keeper.Deadline.Holds())
        {
            await lease.ReleaseAsync();
        }
        renewing.Cancel();
        await renewal;
        await keeper.LeaveAsync();
        renewing.Dispose();
    }

    async Task LeadAsync(OfflinePorts ports, bool wait, string what, CancellationToken stop)
    {
        var acquired = await lease.AcquireAsync(new AcquireOptions(WaitForDeadOwner: wait), stop);
        if (acquired is not AcquireOutcome.Acquired { LeaseVersion: var version })
        {
            throw acquired switch
            {
                AcquireOutcome.OwnedByLiveHost live => Refusal.Conflict($"{what}: host id {live.OwnerId} ('{live.Name}') holds the SPM "
                    + "lease and is alive: it is oVirt's SPM. Put the domain into maintenance there first."),
                AcquireOutcome.OwnerMayLive maybe => Refusal.Conflict(
                    $"{what}: host id {maybe.OwnerId} ('{maybe.Name}') holds the SPM lease and may be alive. If it is dead, "
                        + $"--wait takes over after at most {maybe.Remaining.TotalSeconds:0} s."),
                AcquireOutcome.Refused refused => Refusal.Damaged(
                    $"{what}: the SPM lease cannot be acquired: {refused.Text} (byte {refused.SectorOffsetBytes} of 'leases')."),
                _ => Refusal.Unavailable($"{what}: the SPM lease was not acquired: {acquired}. Try again."),
            };
        }
        Fence = new PoolFence(version, margin => lease.MayWrite(version, margin), OfflineSpm.FenceMargin, ports.BootClock, lease.ConfirmWithHostIdAsync);
    }

    /// <summary>Chooses and locks a host id (R7). An id left by a crashed command on this machine is preferred to a free one.</summary>
    static HostIdentity? ChooseHostId(IOvirtLeases domain, OfflinePorts ports, IReadOnlyList<HostHolder> held)
    {
        var names = held.ToDictionary(holder => holder.HostId, holder => holder.Lease?.Resource.ToString());
        return Enumerable.Range(OfflineHostIds.First, OfflineHostIds.Last - OfflineHostIds.First + 1)
            .Select(ports.Identity)
            .Where(identity => !names.TryGetValue(identity.HostId, out var name) || name == identity.LeaseName)
            .OrderBy(identity => names.ContainsKey(identity.HostId) ? 0 : 1)
            .FirstOrDefault(identity => domain.TryLockHostId(identity.HostId));
    }
}

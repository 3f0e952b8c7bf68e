using System.Collections.Concurrent;
using OvirtSpm.Leases.OnDisk;
using OvirtSpm.Leases.Resource;

namespace OvirtSpm.Coordination.Hosts;

/// <summary>One host id of the pool: taken, renewed, described on the LUN, given back.</summary>
sealed class Membership(
    IControlArea ground, HostIdentity identity, LeaseTiming timing, TimeProvider bootClock, IChoice choice, ILeaseObserver? observer = null,
    DeadlineEnforcer? guard = null)
{
    readonly HostRecordStore records = new(ground);
    readonly MemberRecordStore members = new(ground);
    volatile HostRecordPair[] known = [];
    readonly SemaphoreSlim publishing = new(1);
    readonly ConcurrentDictionary<(ILeaseArea Area, long OffsetBytes, string Name), ResourceLease> leases = [];
    HostPreferences wishes;
    bool locked, hasRecord;
    volatile bool isLeaving;

    public HostIdentity Identity => identity;

    public IControlArea Ground => ground;

    /// <summary>What ends a term as SPM that does not end by itself.</summary>
    public DeadlineEnforcer Guard { get; } = guard ?? new DeadlineEnforcer(timing.Expiry, observer);

    public LeaseTiming Timing => timing;

    /// <summary>Null before the first join.</summary>
    public LeaseKeeper? Keeper { get; private set; }

    public ulong Generation => Keeper?.Generation ?? 0;

    /// <summary>The SPM's lease under this host id; null before the first join. One object for the life of the process, like the keeper.</summary>
    public ResourceLease? SpmLease { get; private set; }

    public OpenTerms Terms => field ??= new OpenTerms(this);

    /// <summary>Should this host be SPM?</summary>
    public HostPreferences Wishes => wishes;

    public bool IsValid => Keeper is { } keeper && keeper.Deadline.Holds();

    /// <summary>Takes the host id; waits as long as the protocol says.</summary>
    /// <exception cref="Refusal">Somebody else has the host id or the name, or the sector cannot be believed.</exception>
    public async Task JoinAsync(CancellationToken stop)
    {
        if (!TryLockSector())
        {
            throw Refusal.Conflict(
                $"another process on this host is using host id {identity.HostId} of this pool, or a write by an earlier process is " +
                "still in flight. Stop that process, or give this node another host id.");
        }
        if (HasHeirs())
        {
            throw Refusal.Unavailable(
                $"host id {identity.HostId} cannot be acquired while processes on this host still use a lease that was held under it " +
                "('spm lease hold'). Stop them.");
        }
        await RefuseOtherTimingAsync();
        await RefreshRecordsAsync();
        await RefuseSecondNameAsync();
        var ownership = new HostIdOwnership(ground, identity);
        // Offline commands share their host ids among all machines.
        await (identity.HostId is >= OfflineHostIds.First and <= OfflineHostIds.Last ? Task.CompletedTask
            : ownership.RequireAvailableAsync(isRejoin: hasRecord));
        // One keeper for the life of the process: it knows which writes of a former generation are still on their way (R8).
        Keeper ??= new LeaseKeeper(
            ground.Ids, ground.Geometry, ground.Lockspace, identity.HostId, identity.LeaseName, timing, bootClock, choice, WatchdogTimeoutOf, Guard)
        {
            Objection = Guard.Objection,
            // After a reboot the sector may be ours, or that of the machine we were copied from.
            IsFormerLife = generation => RecordOf(identity.HostId, generation) is { } life && (life.MachineId, life.BootId) == (identity.MachineId, identity.BootId),
        };
        isLeaving = false;
        SpmLease ??= LeaseAt(ground.Leases, ground.SpmLeaseOffset, IControlArea.SpmResource);
        await AwaitFormerWritesAsync(stop);
        switch (await Keeper.JoinAsync(stop))
        {
            case JoinOutcome.Joined:
                break;
            case JoinOutcome.Busy busy:
                throw await ownership.RefusalOfAsync(busy);
            case JoinOutcome.Refused refused:
                throw Refusal.Damaged(
                    $"host id {identity.HostId} cannot be acquired: {refused.Text} (byte {refused.SectorOffsetBytes} of the volume " +
                    "'ids').");
            case JoinOutcome.IoFailed failed:
                throw Refusal.Unavailable($"host id {identity.HostId} was not acquired: {failed.Text}");
        }
        try
        {
            RememberWishes();
            await PublishAsync(wishes);
            hasRecord = true;
            // Two nodes that join at once see each other only now: whoever publishes second finds the first.
            await RefuseSecondNameAsync();
        }
        catch
        {
            // Held without a record, it would look like another program's.
            await LeaveServingAsync();
            throw;
        }
    }

    /// <summary>A named lease to be held under this host id, after the first join.</summary>
    /// <remarks>
    /// One object for the life of the process, like the keeper: it knows in which version its vote has said released, and that a grant of that
    /// version is none, since others may have read it as free.
    /// </remarks>
    public ResourceLease LeaseAt(ILeaseArea area, long offsetBytes, string name) => leases.GetOrAdd(
        (area, offsetBytes, name), at => new(at.Area, at.OffsetBytes, ground.Geometry, ground.Lockspace, at.Name, Keeper!, bootClock, choice));

    /// <summary>R8: gives the host id back once every write issued under it has returned. The volumes are closed.</summary>
    public async Task LeaveAsync()
    {
        if (Keeper is { } keeper)
        {
            // Whoever is about to say something of this host has said it, or does not begin.
            isLeaving = true;
            await publishing.WaitAsync();
            publishing.Release();
            await ground.WhenAllWritesReturnedAsync();
            await keeper.LeaveAsync();
        }
    }

    /// <summary>Gives back a host id that was just taken and is not kept, while guests go on writing.</summary>
    /// <remarks>
    /// Their writes are covered by the activation map's entries, which stay (R11), not by the host id: waiting for a moment without one could
    /// last for ever. Lease, record and metadata writes are waited for (R8), T at most; after that the host id is left to expire.
    /// </remarks>
    public async Task LeaveServingAsync()
    {
        if (Keeper is { } keeper)
        {
            var returned = ground.WhenControlWritesReturnedAsync();
            await Task.WhenAny(returned, Task.Delay(timing.IoTimeout, bootClock));
            if (returned.IsCompleted)
            {
                await keeper.LeaveAsync();
            }
        }
    }

    /// <summary>Changes what this host wants and says so on the LUN, where it outlives this process.</summary>
    public async Task WishAsync(HostPreferences wanted)
    {
        if (!IsValid || isLeaving)
        {
            // The record names the generation that holds the host id (R28); without one there is nothing to say.
            throw Refusal.Unavailable(
                "this node does not currently hold its host id, so it cannot write its host record. Try again when it does.");
        }
        await PublishAsync(wanted);
    }

    /// <summary>Writes this host's member record, unless the host id is about to be given back, or is not held.</summary>
    /// <exception cref="Refusal">A value does not fit.</exception>
    public async Task PublishMemberAsync(Func<ulong, MemberRecord> record)
    {
        await publishing.WaitAsync();
        try
        {
            if (IsValid && !isLeaving)
            {
                await members.PublishAsync(identity.HostId, record);
            }
        }
        finally
        {
            publishing.Release();
        }
    }

    async Task PublishAsync(HostPreferences wanted)
    {
        // Two at once would write the same copy, and a torn write could then leave none.
        await publishing.WaitAsync();
        var before = wishes;
        try
        {
            wishes = wanted;
            await records.PublishAsync(Describe, identity.HostId);
        }
        catch
        {
            wishes = before;
            throw;
        }
        finally
        {
            publishing.Release();
        }
        await RefreshRecordsAsync();
    }

    /// <summary>Of every host id: one that is joining has a record before its lease can be seen.</summary>
    public async Task RefreshRecordsAsync() => known = await records.ReadAllAsync();

    /// <summary>Of host ids that the lease table has ever seen in use: the others' records say nothing of a live host.</summary>
    /// <param name="leader">The SPM, which may have joined since the table was filled.</param>
    public async Task RefreshRecordsInUseAsync(int leader) =>
        known = await records.ReadUpToAsync(Math.Min(Math.Max(Math.Max(Keeper!.Hosts.HighestUsed, leader), identity.HostId), SpmLayout.Hosts));

    /// <summary>R28: what a host says of itself, if it is the incarnation that holds the lease.</summary>
    public HostRecord? RecordOf(int hostId, ulong generation) =>
        hostId >= 1 && hostId <= known.Length && known[hostId - 1].Reading(generation) is HostRecordReading.Usable usable ? usable.Record : null;

    /// <summary>The newest believed record of a host id, read now: that host may have joined a moment ago. Good for a name, not for an address (R28).</summary>
    public async Task<HostRecord?> ReadRecordAsync(int hostId) => (await records.ReadAsync(hostId)).Newest;

    /// <summary>R7: every write of a former life of this node has returned.</summary>
    public bool HasSector => locked;

    /// <summary>R7: the lock lives in the very file description that writes the LUN; it ends when the last write has returned.</summary>
    public bool TryLockSector()
    {
        return locked = locked || ground.TryLockHostId(identity.HostId);
    }

    /// <summary>R7 for another host id: holds off a node of this machine that would take it; says nothing of other machines.</summary>
    /// <returns>False when a process of this machine has it.</returns>
    public bool TryLockOther(int hostId) => ground.TryLockHostId(hostId);

    /// <summary>A keeper that can acquire another host id, under a lease name that no other attempt has (R30).</summary>
    public LeaseKeeper KeeperOfOther(int hostId, string name) => new(
        ground.Ids, ground.Geometry, ground.Lockspace, hostId,
        (identity with { Name = name, MachineId = RandomIdentity.Guid(choice) }).LeaseName, timing, bootClock, choice, WatchdogTimeoutOf);

    /// <summary>By the records as they were last read: 'spm host forget' has made this host id available again.</summary>
    public bool IsForgotten(HostView host) => host.State == HostState.Free && host.Id <= known.Length
        && HostRemoval.IsErased(host.Name, known[host.Id - 1]);

    /// <summary>R50: whether that host has joined or renewed on this storage since this process first read the host ids.</summary>
    public bool HasSeenWrite(HostRecord host) =>
        Keeper?.Hosts is { } table && (table.HasChanged(host.Host) || table.Find(host.Host)?.Generation < host.Generation);

    public void UnlockOther(int hostId) => ground.UnlockHostId(hostId);

    /// <summary>Gives R7's lock back, for one that did not join after all.</summary>
    public void UnlockSector()
    {
        if (locked)
        {
            ground.UnlockHostId(identity.HostId);
            locked = false;
        }
    }

    /// <summary>Processes of this machine still run that were started under a lease of this host id: they inherited a lock on its record.</summary>
    /// <remarks>A new generation would tell everybody that what the old one held is free, while they still work under it.</remarks>
    public bool HasHeirs() => !ground.HasNoHeirs(identity.HostId);

    /// <inheritdoc cref="IControlArea.HeirsOf"/>
    public ByteRange HeirsRange => ground.HeirsOf(identity.HostId);

    /// <summary>Somebody else's name stands in our sector, and was not given back.</summary>
    public async Task<bool> IsHeldByOtherAsync() =>
        await LeaseOfAsync(identity.HostId) is { Timestamp: not 0 } held && held.Resource.ToString() != identity.LeaseName;

    /// <summary>R23: hosts that seem to live and have no record of ours: VDSM may be SPM here.</summary>
    /// <remarks>A host of ours writes its record when it has joined. While it joins, or when it ended before, its name tells what it is.</remarks>
    public IReadOnlyList<int> Strangers()
    {
        // Asked with every look at the lease: there is hardly ever one.
        List<int>? strangers = null;
        foreach (var host in Keeper!.Hosts.Snapshot())
        {
            if (host.Id != identity.HostId && host.State is HostState.Live or HostState.Unknown && RecordOf(host.Id, host.Generation) is null
                && !HostIdentity.IsLeaseName(host.Name))
            {
                (strangers ??= []).Add(host.Id);
            }
        }
        return strangers ?? (IReadOnlyList<int>)[];
    }

    /// <summary>R23, for a verb that does not stay long enough to see who renews: host ids held without a record of ours.</summary>
    /// <remarks>As <see cref="Strangers"/>.</remarks>
    public async Task<IReadOnlyList<HostHolder>> StrangersOnDiskAsync()
    {
        var held = await new HostWatch(ground, bootClock).HeldAsync();
        // After them: a host that joined again since the records were read would be a stranger for as long as nobody else has them read.
        await RefreshRecordsAsync();
        return
        [
            .. held.Where(holder =>
                holder.IsBelieved && holder.HostId != identity.HostId && RecordOf(holder.HostId, holder.Lease!.OwnerGeneration) is null
                && !HostIdentity.IsLeaseName(holder.Lease!.Resource.ToString())),
        ];
    }

    /// <summary>R7, R8: a host id that was lost is taken again only when every write of the former life has returned.</summary>
    /// <remarks>
    /// R7's lock is ours all the time, so it says nothing here, and the keeper knows its own writes only. A new generation tells the
    /// others that the former life is over: they take the SPM lease at once, and a commit of that life, still in the kernel, lands on theirs.
    /// </remarks>
    async Task AwaitFormerWritesAsync(CancellationToken stop)
    {
        var returned = ground.WhenControlWritesReturnedAsync();
        if (!returned.IsCompleted)
        {
            await Task.WhenAny(returned, Pause.ForAsync(timing.IoTimeout, bootClock, stop));
            stop.ThrowIfCancellationRequested();
        }
        if (!returned.IsCompleted)
        {
            throw Refusal.Unavailable(
                $"host id {identity.HostId} cannot be acquired: an earlier write by this node is still in flight; " +
                "check the paths to the storage.");
        }
    }

    /// <summary>R19: the timeouts may have been changed since this process read them; hosts that count differently do not mix.</summary>
    async Task RefuseOtherTimingAsync()
    {
        if (await ground.ReadTimingAsync() is { } now && now != ground.Timing)
        {
            throw Refusal.Conflict(
                $"the pool's timeouts were changed to {now.IoTimeout.TotalSeconds:0} s and {now.WatchdogTimeout.TotalSeconds:0} s (io, watchdog); this node uses {ground.Timing.IoTimeout.TotalSeconds:0} s and {ground.Timing.WatchdogTimeout.TotalSeconds:0} s. Restart it and every other node of the pool.");
        }
    }

    async Task RefuseSecondNameAsync()
    {
        foreach (var record in known.Select(pair => pair.Newest).OfType<HostRecord>())
        {
            if (record.Name == identity.Name && record.Host != identity.HostId && await HoldsAsync(record))
            {
                throw Refusal.Conflict(
                    $"the name '{identity.Name}' is used by host id {record.Host} (machine {record.MachineId}). Names must be unique: " +
                    $"choose another name for this node, or start it with host id {record.Host}.");
            }
        }
    }

    async Task<bool> HoldsAsync(HostRecord record) =>
        await LeaseOfAsync(record.Host) is { Timestamp: not 0 } lease && lease.OwnerGeneration == record.Generation;

    /// <summary>Nobody has renewed, given back or taken this host id since we saw it like this.</summary>
    public async Task<bool> IsStillAsync(HostView seen) =>
        await LeaseOfAsync(seen.Id) is { } now && (now.OwnerGeneration, now.Timestamp) == (seen.Generation, seen.Timestamp);

    /// <summary>What stands in a host id's sector; null when it cannot be believed.</summary>
    async Task<LeaderRecord?> LeaseOfAsync(int hostId)
    {
        var sector = new byte[ground.SectorSize];
        await ground.Ids.ReadAsync(SectorOffset(hostId), sector);
        return LeaderRecord.TryParse(LeaderKind.HostId, sector, out var lease) == RecordError.None ? lease : null;
    }

    long SectorOffset(int hostId) => (long)(hostId - 1) * ground.SectorSize;

    /// <summary>R19: from the record of the same incarnation; null makes the wait at least 60 s of watchdog time.</summary>
    TimeSpan? WatchdogTimeoutOf(int hostId, ulong generation) =>
        RecordOf(hostId, generation) is { } record ? TimeSpan.FromSeconds(record.WatchdogTimeoutSeconds) : null;

    /// <summary>What this machine wanted in its last life under this host id; another machine's wishes are not ours.</summary>
    void RememberWishes()
    {
        if (known[identity.HostId - 1].Newest is { } last && last.MachineId == identity.MachineId)
        {
            wishes = new HostPreferences(last.Preference, last.Maintenance);
        }
    }

    HostRecord Describe(ulong sequence) => new(
        ground.Superblock.Pool, identity.HostId, Generation, sequence, identity.MachineId, identity.BootId, identity.Name, identity.Url, identity.Build,
        Guard.Kind, (int)timing.WatchdogTimeout.TotalSeconds, (int)timing.IoTimeout.TotalSeconds, wishes.Preference, wishes.Maintenance);
}

using System.Collections.Concurrent;
using OvirtSpm.Leases.OnDisk;
using OvirtSpm.Leases.Resource;

namespace OvirtSpm.Coordination.Hosts;

/// <summary>This process's host id: acquires and releases it, owns its renewal loop, and publishes its records on the LUN.</summary>
sealed class Membership(
    IControlArea controlArea, HostIdentity identity, LeaseTiming timing, TimeProvider bootClock, IChoice choice,
    ILeaseObserver? observer = null,
    DeadlineEnforcer? guard = null)
{
    readonly HostRecordStore records = new(controlArea);
    readonly MemberRecordStore members = new(controlArea);
    volatile HostRecordPair[] known = [];
    readonly SemaphoreSlim publishing = new(1);
    readonly ConcurrentDictionary<(ILeaseArea Area, long OffsetBytes, string Name), ResourceLease> leases = [];
    HostPreferences preferences;
    bool locked, hasRecord;
    volatile bool isLeaving;

    public HostIdentity Identity => identity;

    public IControlArea ControlArea => controlArea;

    /// <summary>Enforces the deadline on an SPM term that does not end by itself.</summary>
    public DeadlineEnforcer Guard { get; } = guard ?? new DeadlineEnforcer(timing.Expiry, observer);

    public LeaseTiming Timing => timing;

    /// <summary>Renews the host id lease; null before the first join.</summary>
    public LeaseKeeper? Keeper { get; private set; }

    public ulong Generation => Keeper?.Generation ?? 0;

    /// <summary>The SPM lease under this host id; null before the first join. Like the keeper, it is reused across rejoins.</summary>
    public ResourceLease? SpmLease { get; private set; }

    public OpenTerms Terms => field ??= new OpenTerms(this);

    public PoolVersion Version => field ??= new PoolVersion(this);

    /// <summary>The host records as they were last read.</summary>
    public IReadOnlyList<HostRecordPair> Records => known;

    /// <summary>This host's SPM preference and maintenance state.</summary>
    public HostPreferences Preferences => preferences;

    public bool IsValid => Keeper is { } keeper && keeper.Deadline.Holds();

    /// <summary>Acquires the host id, with the waits that the lease protocol requires.</summary>
    /// <exception cref="Refusal">The host id or the name is in use, or the sector is damaged.</exception>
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
        var ownership = new HostIdOwnership(controlArea, identity);
        // Offline commands share their host ids among all machines.
        await (identity.HostId is >= OfflineHostIds.First and <= OfflineHostIds.Last ? Task.CompletedTask
            : ownership.RequireAvailableAsync(hasRecord ? Generation : null));
        // R8: reuse the keeper across rejoins, because it tracks the in-flight writes of earlier generations.
        Keeper ??= new LeaseKeeper(
            controlArea.Ids, controlArea.Geometry, controlArea.Lockspace, identity.HostId, identity.LeaseName, timing, bootClock, choice,
            WatchdogTimeoutOf, Guard)
        {
            RenewalVeto = Guard.Objection, MarksHostId = identity.SparesDeposed,
            // R30: require the same boot. After a reboot, the sector could belong to the machine that this one was cloned from.
            IsOwnGeneration = generation => RecordOf(identity.HostId, generation) is { } previous
                && (previous.MachineId, previous.BootId) == (identity.MachineId, identity.BootId),
        };
        isLeaving = false;
        SpmLease ??= LeaseAt(controlArea.Leases, controlArea.SpmLeaseOffset, IControlArea.SpmResource);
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
            RestorePreferences();
            await PublishAsync(preferences);
            hasRecord = true;
            // Check again: if two nodes with the same name join concurrently, the second to publish finds the first.
            await RefuseSecondNameAsync();
        }
        catch
        {
            // Do not keep the host id without a valid record, or it could be mistaken for another program's.
            await LeaveServingAsync();
            throw;
        }
    }

    /// <summary>A named lease to be held under this host id, after the first join.</summary>
    /// <remarks>
    /// Each lease has one object per process. It remembers the version in which its vote was marked as released, and rejects a grant of
    /// that version, because other hosts may have seen it as free.
    /// </remarks>
    public ResourceLease LeaseAt(ILeaseArea area, long offsetBytes, string name) => leases.GetOrAdd(
        (area, offsetBytes, name),
        at => new(at.Area, at.OffsetBytes, controlArea.Geometry, controlArea.Lockspace, at.Name, Keeper!, bootClock, choice));

    /// <summary>
    /// R8: releases the host id after every write issued under it has completed. The caller must have closed the volumes.
    /// </summary>
    /// <param name="keepsHostId">R62: only waits for the writes, because the next process continues under R33.</param>
    public async Task LeaveAsync(bool keepsHostId = false)
    {
        if (Keeper is { } keeper)
        {
            // Wait for a record write in progress, and prevent new ones.
            isLeaving = true;
            await publishing.WaitAsync();
            publishing.Release();
            await controlArea.WhenAllWritesReturnedAsync();
            if (!keepsHostId)
            {
                await keeper.LeaveAsync();
            }
        }
    }

    /// <summary>Releases a host id after a failed join, while guests keep writing.</summary>
    /// <remarks>
    /// Guest writes are protected by the activation map entries, which remain (R11), and waiting for a gap in them could take forever. This
    /// waits only for lease, record and metadata writes (R8), for at most T. After that, the host id is left to expire.
    /// </remarks>
    public async Task LeaveServingAsync()
    {
        if (Keeper is { } keeper)
        {
            var returned = controlArea.WhenControlWritesReturnedAsync();
            await Task.WhenAny(returned, Task.Delay(timing.IoTimeout, bootClock));
            if (returned.IsCompleted)
            {
                await keeper.LeaveAsync();
            }
        }
    }

    /// <summary>Changes this host's preferences, and persists them in its host record.</summary>
    public async Task SetPreferencesAsync(HostPreferences wanted)
    {
        if (!IsValid || isLeaving)
        {
            // R28: a record is valid only for the generation that holds the host id.
            throw Refusal.Unavailable(
                "this node does not currently hold its host id, so it cannot write its host record. Try again when it does.");
        }
        await PublishAsync(wanted);
    }

    /// <summary>Writes this host's member record, unless the host id is not held or is being released.</summary>
    /// <exception cref="Refusal">A value does not fit in its field of the record.</exception>
    public async Task PublishMemberAsync(Func<ulong, MemberRecord> record)
    {
        using var turn = await publishing.EnterAsync();
        if (IsValid && !isLeaving)
        {
            await members.PublishAsync(identity.HostId, record);
        }
    }

    async Task PublishAsync(HostPreferences wanted)
    {
        // Concurrent updates would choose the same copy, and a torn write could then leave no valid one.
        await publishing.WaitAsync();
        var before = preferences;
        try
        {
            preferences = wanted;
            await records.PublishAsync(Describe, identity.HostId);
        }
        catch
        {
            preferences = before;
            throw;
        }
        finally
        {
            publishing.Release();
        }
        await RefreshRecordsAsync();
    }

    /// <summary>Rereads the records of all host ids, because a new host can have a record before it appears in the host table.</summary>
    public async Task RefreshRecordsAsync() => known = await records.ReadAllAsync();

    /// <summary>Rereads the records up to the highest host id known to be used. Higher ids have no live host in the table.</summary>
    /// <param name="leader">The SPM, which may have joined since the table was filled.</param>
    public async Task RefreshRecordsInUseAsync(int leader) =>
        known = await records.ReadUpToAsync(Math.Min(Math.Max(Math.Max(Keeper!.Hosts.HighestUsed, leader), identity.HostId), SpmLayout.Hosts));

    /// <summary>R28: returns a host's cached record if it belongs to the given generation.</summary>
    public HostRecord? RecordOf(int hostId, ulong generation) =>
        hostId >= 1 && hostId <= known.Length && known[hostId - 1].Reading(generation) is HostRecordReading.Usable usable ? usable.Record : null;

    /// <summary>
    /// Reads a host id's newest valid record from the LUN, in case the host has just joined. The generation is not checked, so rely on its
    /// name but not its address (R28).
    /// </summary>
    public async Task<HostRecord?> ReadRecordAsync(int hostId) => (await records.ReadAsync(hostId)).Newest;

    /// <summary>R7: this process holds the sector lock, so all writes of the previous process have completed.</summary>
    public bool HasSector => locked;

    /// <summary>
    /// R7: locks the sector through the open file description that writes to the LUN, so the lock lasts until the last write completes.
    /// </summary>
    public bool TryLockSector()
    {
        return locked = locked || controlArea.TryLockHostId(identity.HostId);
    }

    /// <summary>R7: locks another host id against nodes on this machine. It has no effect on other machines.</summary>
    /// <returns>False if another process on this machine holds the lock.</returns>
    public bool TryLockOther(int hostId) => controlArea.TryLockHostId(hostId);

    /// <summary>A keeper that can acquire another host id, under a lease name that no other attempt has (R30).</summary>
    public LeaseKeeper KeeperOfOther(int hostId, string name) => new(
        controlArea.Ids, controlArea.Geometry, controlArea.Lockspace, hostId,
        (identity with { Name = name, MachineId = RandomIdentity.Guid(choice) }).LeaseName, timing, bootClock, choice, WatchdogTimeoutOf)
    { MarksHostId = identity.SparesDeposed };

    /// <summary>True if the cached records show that 'spm host forget' has made this host id available again.</summary>
    public bool IsForgotten(HostView host) => host.State == HostState.Free && host.Id <= known.Length
        && HostRemoval.IsErased(host.Name, known[host.Id - 1]);

    /// <summary>R50: whether that host has joined or renewed on this storage since this process first read the host ids.</summary>
    public bool HasSeenWrite(HostRecord host) =>
        Keeper?.Hosts is { } table && (table.HasChanged(host.Host) || table.Find(host.Host)?.Generation < host.Generation);

    public void UnlockOther(int hostId) => controlArea.UnlockHostId(hostId);

    /// <summary>Releases the lock of R7 when the host id is not acquired after all.</summary>
    public void UnlockSector()
    {
        if (locked)
        {
            controlArea.UnlockHostId(identity.HostId);
            locked = false;
        }
    }

    /// <summary>
    /// True if processes that were started under a lease of this host id still run on this machine, as shown by their inherited lock.
    /// </summary>
    /// <remarks>
    /// The id must not be reacquired then: a new generation would free the old one's leases while those processes still use them.
    /// </remarks>
    public bool HasHeirs() => !controlArea.HasNoHeirs(identity.HostId);

    /// <inheritdoc cref="IControlArea.HeirsOf"/>
    public ByteRange HeirsRange => controlArea.HeirsOf(identity.HostId);

    /// <summary>True if the host id is held under another lease name.</summary>
    public async Task<bool> IsHeldByOtherAsync() =>
        await LeaseOfAsync(identity.HostId) is { Timestamp: not 0 } held && held.Resource.ToString() != identity.LeaseName;

    /// <summary>
    /// R23: the host ids that are held without an ovirt-spm record. For commands, which do not run long enough to observe renewals.
    /// </summary>
    /// <remarks>A joining node that has no record yet is recognized by its lease name.</remarks>
    public async Task<IReadOnlyList<HostHolder>> ForeignHostsOnDiskAsync()
    {
        var held = await new HostWatch(controlArea, bootClock).HeldAsync();
        // Read the records after the host ids. Otherwise a host that has just rejoined would appear to have no record.
        await RefreshRecordsAsync();
        return
        [
            .. held.Where(holder =>
                holder.IsReadable && holder.HostId != identity.HostId && RecordOf(holder.HostId, holder.Lease!.OwnerGeneration) is null
                && !HostIdentity.IsLeaseName(holder.Lease!.Resource.ToString())),
        ];
    }

    /// <summary>R7, R8: a lost host id is reacquired only after every control write of the previous generation has completed.</summary>
    /// <remarks>
    /// The lock of R7 does not help, because this process holds it throughout, and the keeper tracks only its own writes. A new generation
    /// lets other hosts acquire the SPM lease immediately, so an old commit still queued in the kernel could overwrite theirs.
    /// </remarks>
    async Task AwaitFormerWritesAsync(CancellationToken stop)
    {
        var returned = controlArea.WhenControlWritesReturnedAsync();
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

    /// <summary>R19: refuses to join if the pool's timeouts have changed since this process read them.</summary>
    async Task RefuseOtherTimingAsync()
    {
        if (await controlArea.ReadTimingAsync() is { } now && now != controlArea.Timing)
        {
            throw Refusal.Conflict(
                $"the pool's timeouts were changed to {now.IoTimeout.TotalSeconds:0} s and {now.WatchdogTimeout.TotalSeconds:0} s (io, "
                + $"watchdog); this node uses {controlArea.Timing.IoTimeout.TotalSeconds:0} s and "
                + $"{controlArea.Timing.WatchdogTimeout.TotalSeconds:0} s. Restart it and every other node of the pool.");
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

    /// <summary>True if the host id has not been renewed, released or reacquired since it was observed.</summary>
    public async Task<bool> IsUnchangedAsync(HostView seen) =>
        await LeaseOfAsync(seen.Id) is { } now && (now.OwnerGeneration, now.Timestamp) == (seen.Generation, seen.Timestamp);

    /// <summary>Reads a host id's sector; returns null if it is damaged.</summary>
    async Task<LeaderRecord?> LeaseOfAsync(int hostId)
    {
        var sector = new byte[controlArea.SectorSize];
        await controlArea.Ids.ReadAsync(SectorOffset(hostId), sector);
        return LeaderRecord.TryParse(LeaderKind.HostId, sector, out var lease) == RecordError.None ? lease : null;
    }

    long SectorOffset(int hostId) => (long)(hostId - 1) * controlArea.SectorSize;

    /// <summary>R19: the watchdog timeout from that generation's record. Null makes the keeper assume at least 60 s.</summary>
    TimeSpan? WatchdogTimeoutOf(int hostId, ulong generation) =>
        RecordOf(hostId, generation) is { } record ? TimeSpan.FromSeconds(record.WatchdogTimeoutSeconds) : null;

    /// <summary>Restores the preferences from this host id's last record, if this machine wrote it.</summary>
    void RestorePreferences()
    {
        if (known[identity.HostId - 1].Newest is { } last && last.MachineId == identity.MachineId)
        {
            preferences = new HostPreferences(last.Preference, last.Maintenance);
        }
    }

    HostRecord Describe(ulong sequence) => new(
        controlArea.Superblock.Pool, identity.HostId, Generation, sequence, identity.MachineId, identity.BootId, identity.Name,
        identity.Url, identity.Build,
        Guard.Kind, (int)timing.WatchdogTimeout.TotalSeconds, (int)timing.IoTimeout.TotalSeconds, preferences.Preference,
        preferences.Maintenance);
}

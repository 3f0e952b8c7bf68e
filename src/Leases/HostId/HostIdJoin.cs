using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Leases.HostId;

/// <summary>The state machine that acquires a host id. Each input returns the next step; it does no I/O and reads no clock.</summary>
/// <remarks>
/// A delta lease (Chockler and Malkhi's light-weight lease): write, wait longer than any rival's write could take, and read back.
/// <code>
/// free, or held under our own name      write ── wait 2 To ── read: ours? joined
/// just renewed in this boot (R33)       write ── read: ours? joined
/// our own name, but perhaps a clone     watch 3 To + 0.5 s without a change, then as if free
/// held under another name               watch 8 To + W without a change, then as if free
/// </code>
/// To is the larger of our I/O timeout and the one <em>on disk</em>: the last holder may still be using that one, and a rival in our pool
/// uses ours (R19). The watch for a clone uses only the one on disk, as sanlock does throughout. All times are on our boot clock.
/// Source: sanlock 3.8.5, delta_lease.c; waits measured.
/// </remarks>
/// <param name="isOwnGeneration">
/// R30: whether a generation held under our name belonged to a process of this machine that has exited. If null, that is assumed.
/// </param>
/// <param name="isRestart">
/// R33: this process has not held the host id before, and <paramref name="isOwnGeneration"/> checks the boot.
/// </param>
internal sealed class HostIdJoin(
    LeaseName hostName, int hostId, LeaseTiming timing, Func<int, ulong, TimeSpan?> watchdogTimeoutOf,
    Func<ulong, bool>? isOwnGeneration = null, bool isRestart = false)
{
    private bool continuesAfterRestart;
    private LeaderRecord? seen;
    private TimeSpan seenAt;
    private TimeSpan? joinWaitEnds;

    /// <inheritdoc cref="LeaseKeeper.MarksHostId"/>
    public bool MarksHostId { get; init; }

    /// <summary>The last record written, or null before the first write.</summary>
    public LeaderRecord? Written { get; private set; }

    /// <summary>The time just before <see cref="Written"/> was issued.</summary>
    public TimeSpan IssuedAt { get; private set; }

    public static JoinEffect Begin() => JoinEffect.ReadSector;

    /// <param name="askedAt">
    /// The time before the read was issued. The sector is proven unchanged only up to then, however long the read took.
    /// </param>
    /// <param name="answeredAt">The time after the read completed.</param>
    public JoinEffect Read(LeaderRecord now, TimeSpan askedAt, TimeSpan answeredAt)
    {
        if (Written is not null)
        {
            return ReadBack(now, askedAt);
        }

        continuesAfterRestart = false;
        var isOurName = now.Resource.Matches(hostName);
        if (now.Timestamp == 0 || (isOurName && isOwnGeneration?.Invoke(now.OwnerGeneration) != false))
        {
            (seen, continuesAfterRestart) = (now, isRestart && now.Timestamp != 0);
            return JoinEffect.WriteSector;
        }

        if (seen is null)
        {
            (seen, seenAt) = (now, answeredAt);
        }
        else if (now != seen)
        {
            return Busy(now, "its holder renewed it while this host was watching" + (isOurName
                ? ", and has the same name as this host: a cloned host needs its own /etc/machine-id" : ""));
        }

        var dead = isOurName ? LeaseTiming.CloneWatchTime(OnDiskTimeout(now))
            : timing.DeadAfter(OnDiskTimeout(now), watchdogTimeoutOf(hostId, now.OwnerGeneration));
        var proven = askedAt - seenAt;
        if (proven > dead)
        {
            return JoinEffect.WriteSector;
        }

        // A live holder renews every 2 To, so polling at that rate reports "busy" in seconds instead of minutes.
        var pollInterval = LeaseTiming.JoinFreeOf(OnDiskTimeout(now)) + LeaseTiming.RenewalPause;
        var left = dead - (answeredAt - seenAt) + TimeSpan.FromMilliseconds(1);
        return new JoinEffect.Wait(left < pollInterval ? Max(left, TimeSpan.FromMilliseconds(1)) : pollInterval);
    }

    public JoinEffect Waited() => JoinEffect.ReadSector;

    /// <summary>The record to write at <paramref name="now"/>.</summary>
    public LeaderRecord RecordAt(TimeSpan now)
    {
        IssuedAt = now;
        if (Written is null)
        {
            var first = seen! with
            {
                OwnerId = (ulong)hostId,
                OwnerGeneration = seen!.OwnerGeneration + 1,
                Resource = hostName,
                Timestamp = LeaseClock.OnDisk(now, 0),
                IoTimeoutField = (ushort)timing.IoTimeout.TotalSeconds,
                WriteId = 0,
                WriteGeneration = 0,
                WriteTimestamp = 0,
            };
            return Written = MarksHostId ? first.Marked() : first;
        }

        return Written = Written with { Timestamp = LeaseClock.OnDisk(now, Written.Timestamp) };
    }

    /// <param name="now">
    /// The time after the write completed. The wait starts here, because the write may not have been visible earlier.
    /// </param>
    public JoinEffect Wrote(TimeSpan now)
    {
        // R19: a rival's write may take as long as ours may.
        joinWaitEnds ??= IsRenewal(now) ? now : now + LeaseTiming.JoinFreeOf(Max(OnDiskTimeout(seen!), timing.IoTimeout));
        return new JoinEffect.Wait(Min(joinWaitEnds.Value - now, timing.RenewalInterval));
    }

    /// <summary>R33: the timestamp on disk is from this boot's clock, and too recent for any rival to have acted on it.</summary>
    private bool IsRenewal(TimeSpan now) =>
        continuesAfterRestart && seen!.Timestamp <= LeaseClock.OnDisk(now, 0)
        && now - TimeSpan.FromSeconds(seen.Timestamp) < timing.RestartWindow(OnDiskTimeout(seen));

    private JoinEffect ReadBack(LeaderRecord now, TimeSpan askedAt)
    {
        if (now != Written)
        {
            return Busy(now, "another host wrote its name into the sector while this host was joining");
        }

        if (askedAt - IssuedAt >= timing.Expiry)
        {
            return new JoinEffect.Done(new JoinOutcome.IoFailed(
                $"joining host id {hostId} took longer than its lease lasts ({timing.Expiry.TotalSeconds:0} s); " +
                "check the storage and try again"));
        }

        // The timeout on disk can require a longer wait than our own lease lasts. Renew meanwhile, or other hosts declare us dead.
        return askedAt < joinWaitEnds ? JoinEffect.WriteSector : new JoinEffect.Done(new JoinOutcome.Joined(now.OwnerGeneration));
    }

    private JoinEffect.Done Busy(LeaderRecord holder, string why) => new(new JoinOutcome.Busy(holder.Resource.ToString(), holder.OwnerGeneration,
        $"host id {hostId} is used by '{holder.Resource}' (generation {holder.OwnerGeneration}): {why}. Give every host its own id, or stop the other one"));

    private TimeSpan OnDiskTimeout(LeaderRecord record) =>
        record.IoTimeoutSeconds == 0 ? timing.IoTimeout : TimeSpan.FromSeconds(record.IoTimeoutSeconds);

    private static TimeSpan Min(TimeSpan a, TimeSpan b) => a < b ? a : b;

    private static TimeSpan Max(TimeSpan a, TimeSpan b) => a > b ? a : b;
}

using System.Buffers;
using OvirtSpm.Leases.HostId;
using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Leases;

/// <summary>Acquires, renews and releases one host id of a lockspace. All resource leases are held under that host id.</summary>
/// <remarks>
/// Call <see cref="JoinAsync"/>, <see cref="RunAsync"/> and <see cref="LeaveAsync"/> in sequence. A process must reuse the same instance
/// when it rejoins, because the instance tracks the writes still in flight from earlier generations. <see cref="Deadline"/>,
/// <see cref="Hosts"/> and <see cref="Generation"/> may be read from any thread.
/// </remarks>
public sealed partial class LeaseKeeper
{
    private readonly LeaseGeometry geometry;
    private readonly LeaseName lockspace;
    private readonly LeaseName hostName;
    private readonly int hostId;
    private readonly LeaseTiming timing;
    private readonly LeaseClock clock;
    private readonly IChoice choice;
    private readonly Func<int, ulong, TimeSpan?> watchdogTimeoutOf;
    private readonly ILeaseObserver? observer;
    private readonly LeaseIo io;
    private readonly OutstandingWrites outstanding = new();
    private PendingWrite? lastWrite;
    private LeaderRecord? written;
    private TimeSpan issuedAt;
    private ulong generation;
    private int running;
    private volatile Func<bool> isHurried = () => false;
    private volatile bool beats;
    private CancellationTokenSource hurried = new();
    private TimeSpan steadySince;

    /// <param name="area">The lockspace from its first byte.</param>
    /// <param name="hostName">R30: unique per machine; equal names skip the long wait when a host id is taken again.</param>
    /// <param name="bootClock">
    /// Must include time spent suspended (CLOCK_BOOTTIME), so that a resumed host notices that its lease has expired.
    /// </param>
    /// <param name="watchdogTimeoutOf">
    /// Returns the watchdog timeout in the host record of (host id, generation), or null if there is no record.
    /// </param>
    /// <exception cref="ArgumentException">A name, the host id or the area is invalid.</exception>
    public LeaseKeeper(
        ILeaseArea area, LeaseGeometry geometry, string lockspace, int hostId, string hostName, LeaseTiming timing,
        TimeProvider bootClock, IChoice choice, Func<int, ulong, TimeSpan?> watchdogTimeoutOf, ILeaseObserver? observer = null)
    {
        AreaFit.Check(area, 0, geometry);
        _ = geometry.HostIdOffset(hostId);
        (this.geometry, this.hostId, this.timing, this.choice) = (geometry, hostId, timing, choice);
        (this.watchdogTimeoutOf, this.observer) = (watchdogTimeoutOf, observer);
        (this.lockspace, this.hostName) = (LeaseName.Of(lockspace), LeaseName.Of(hostName));
        (clock, io) = (new LeaseClock(bootClock), new LeaseIo(area, bootClock, outstanding));
        Deadline = new LeaseDeadline(bootClock, timing.Expiry);
        Hosts = new HostTable(geometry, this.lockspace, hostId, timing, watchdogTimeoutOf);
    }

    public int HostId => hostId;

    public LeaseTiming Timing => timing;

    /// <summary>The generation of the last successful join; 0 before the first.</summary>
    public ulong Generation => Volatile.Read(ref generation);

    /// <summary>Until when writes may be issued.</summary>
    public LeaseDeadline Deadline { get; }

    /// <summary>The last renewal that the storage has acknowledged. It remains after the host id is lost.</summary>
    public LeaderRecord? LastRenewal { get; private set; }

    public HostTable Hosts { get; }

    /// <summary>R38: for how long every renewal has succeeded on time; zero while one is late.</summary>
    public TimeSpan SteadyFor =>
        Deadline.Holds(timing.Expiry - LeaseTiming.CloneWatchTime(timing.IoTimeout)) ? clock.Now - steadySince : TimeSpan.Zero;

    /// <summary>
    /// R27: called before each renewal. While it returns a reason, renewals are skipped, so the leases expire at the deadline.
    /// </summary>
    /// <remarks>Without this veto, a holder whose work is stuck would keep its leases indefinitely.</remarks>
    public Func<string?>? RenewalVeto { get; set; }

    /// <summary>
    /// R30: whether a generation held under our name is known to belong to an exited process of this machine. If not, a clone may be using
    /// it.
    /// </summary>
    public Func<ulong, bool>? IsOwnGeneration { get; init; }

    /// <summary>R36: each generation has <see cref="LeaderRecord.IsMarked"/> from the first write of its join.</summary>
    public bool MarksHostId { get; init; }

    /// <summary>R58: the host id is renewed every second, for as long as this process holds it.</summary>
    public bool Beats => beats;

    private bool IsHurried => beats || isHurried();

    internal Func<int, ulong, TimeSpan?> WatchdogTimeoutOf => watchdogTimeoutOf;

    internal LeaseName Lockspace => lockspace;

    internal LeaseGeometry Geometry => geometry;

    internal OutstandingWrites Outstanding => outstanding;

    /// <summary>
    /// Acquires the host id. This takes 2 T if it is free or was held by this machine, 5 T + 0.5 s if a clone may hold it, and 8 T + W + 2
    /// T if it was left held under another name. A process that restarts soon after a crash does not wait (R33).
    /// </summary>
    /// <remarks>T is the larger of our I/O timeout and the one on disk. <see cref="RunAsync"/> must follow at once.</remarks>
    /// <exception cref="OperationCanceledException">
    /// Canceled while waiting. A record already written is marked free again, if the storage responds.
    /// </exception>
    public async ValueTask<JoinOutcome> JoinAsync(CancellationToken stop)
    {
        Deadline.Close();
        if (!await io.WithinAsync(outstanding.WhenNone(), timing.IoTimeout))
        {
            // R8: an old write could land on top of the new generation's record or vote, and undo it.
            return new JoinOutcome.IoFailed(
                $"host id {hostId} cannot be joined: an earlier write by this host is still in flight; check the paths to the storage");
        }

        var isRestart = IsOwnGeneration is not null && Generation == 0;
        var join = new HostIdJoin(hostName, hostId, timing, watchdogTimeoutOf, IsOwnGeneration, isRestart) { MarksHostId = MarksHostId };
        JoinOutcome? outcome = null;
        try
        {
            return outcome = await TakeAsync(join, stop);
        }
        finally
        {
            if (outcome is not (JoinOutcome.Joined or JoinOutcome.Busy))
            {
                await WithdrawAsync(join.Written);
            }
        }
    }

    private async ValueTask<JoinOutcome> TakeAsync(HostIdJoin join, CancellationToken stop)
    {
        var effect = HostIdJoin.Begin();
        var askedAt = clock.Now;
        while (true)
        {
            switch (effect)
            {
                case JoinEffect.Read:
                    askedAt = clock.Now;
                    var (record, refusal) = await ReadOwnAsync();
                    effect = refusal is null ? join.Read(record!, askedAt, clock.Now) : new JoinEffect.Done(refusal);
                    break;
                case JoinEffect.Wait wait:
                    // Timers can fire early, and a read-back even a millisecond early would cost another write.
                    for (var end = clock.Now + wait.Time; clock.Now < end;)
                    {
                        await clock.WaitAsync(end - clock.Now, stop);
                    }
                    effect = join.Waited();
                    break;
                case JoinEffect.Write when clock.Now - askedAt > timing.IoTimeout:
                    // More than T has passed since the read, so another host may have acquired the host id.
                    effect = HostIdJoin.Begin();
                    break;
                case JoinEffect.Write:
                    lastWrite = io.Write(geometry.HostIdOffset(hostId), Sector(join.RecordAt(clock.Now)));
                    effect = await lastWrite.WithinAsync(timing.IoTimeout) is { } failure
                        ? new JoinEffect.Done(new JoinOutcome.IoFailed($"joining host id {hostId}: {failure}"))
                        : join.Wrote(clock.Now);
                    break;
                case JoinEffect.Done { Outcome: JoinOutcome.Joined joined }:
                    if (await ReadAllHostsAsync() is { } unread)
                    {
                        return new JoinOutcome.IoFailed($"joining host id {hostId}: {unread}");
                    }
                    (written, issuedAt, steadySince) = (join.Written, join.IssuedAt, clock.Now);
                    Volatile.Write(ref generation, joined.Generation);
                    Deadline.Renew(issuedAt);
                    return joined;
                case JoinEffect.Done done:
                    return done.Outcome;
            }
        }
    }

    /// <summary>R23: fills <see cref="Hosts"/>, so that other hosts are known before the first renewal.</summary>
    /// <returns>Why the lockspace could not be read.</returns>
    private async ValueTask<string?> ReadAllHostsAsync()
    {
        var (area, askedAt) = (ArrayPool<byte>.Shared.Rent(geometry.AlignBytes), clock.Now);
        var failure = await io.ReadAsync(0, area.AsMemory(0, geometry.AlignBytes), timing.IoTimeout);
        if (failure is null)
        {
            Hosts.Update(area.AsSpan(0, geometry.AlignBytes), askedAt, clock.Now);
            ArrayPool<byte>.Shared.Return(area);
        }
        return failure;
    }

    /// <summary>Frees the record of an aborted join, which would otherwise count as a live host until it is proven dead.</summary>
    /// <remarks>
    /// As in the join, the write follows the read within T, so a rival that writes in between sees the result of both writes when it reads
    /// back 2 T later. If an earlier write hangs, the record is left to expire (R8).
    /// </remarks>
    private async ValueTask WithdrawAsync(LeaderRecord? left)
    {
        if (left is null || !await io.WithinAsync(outstanding.WhenNone(), timing.IoTimeout))
        {
            return;
        }

        var askedAt = clock.Now;
        var (record, _) = await ReadOwnAsync();
        if (record == left && clock.Now - askedAt <= timing.IoTimeout)
        {
            lastWrite = io.Write(geometry.HostIdOffset(hostId), Sector(left with { Timestamp = 0 }));
            await lastWrite.WithinAsync(timing.IoTimeout);
        }
    }

    /// <summary>Renews every 2 T + 0.5 s until stopped or lost.</summary>
    /// <returns>
    /// Why the loop exited. Unless the reason is <see cref="LeaseLostReason.Stopped"/>, the deadline is closed and nothing may be written.
    /// </returns>
    /// <exception cref="InvalidOperationException">The host id has not been joined, or the renewal loop is already running.</exception>
    public async Task<LeaseLost> RunAsync(CancellationToken stop)
    {
        if (written is null || Interlocked.Exchange(ref running, 1) == 1)
        {
            throw new InvalidOperationException("a host id is renewed by one loop, after it was joined");
        }

        try
        {
            var renewal = new Renewal(this, new ReadPlan(geometry, hostId, choice.Pick(8, "first turn that reads all host ids")));
            var lost = await renewal.RunAsync(stop);
            if (lost.Reason != LeaseLostReason.Stopped)
            {
                Deadline.Close();
                written = null;
                observer?.Lost(lost);
            }

            return lost;
        }
        finally
        {
            Volatile.Write(ref running, 0);
        }
    }

    /// <summary>Lets others notice a failure of this host within seconds, for as long as <paramref name="lasts"/> holds.</summary>
    public void RenewEverySecond(Func<bool> lasts)
    {
        isHurried = lasts;
        Interlocked.Exchange(ref hurried, new()).Cancel();
    }

    /// <inheritdoc cref="Beats"/>
    public void BeginToBeat()
    {
        beats = true;
        Interlocked.Exchange(ref hurried, new()).Cancel();
    }

    /// <summary>R62: waits briefly until the timestamp is recent, so that the next process has all of the time that R33 allows.</summary>
    public async Task RenewSoonAsync()
    {
        RenewEverySecond(() => true);
        var (step, recent) = (TimeSpan.FromMilliseconds(20), TimeSpan.FromSeconds(2));
        for (var end = clock.Now + recent; clock.Now < end && !Deadline.Holds(timing.Expiry - recent);)
        {
            await clock.WaitAsync(step, CancellationToken.None);
        }
    }

    /// <summary>
    /// Releases the host id, so that other hosts need not wait for it to expire. <see cref="RunAsync"/> must have returned, and all users
    /// of the host id must have stopped.
    /// </summary>
    /// <remarks>R8: waits at most T for writes in flight. If one remains, the host id is left to expire instead.</remarks>
    /// <exception cref="InvalidOperationException">The renewal loop still runs.</exception>
    public async ValueTask<LeaveOutcome> LeaveAsync()
    {
        if (Volatile.Read(ref running) == 1)
        {
            throw new InvalidOperationException("stop the renewal loop before leaving: its next write would reacquire the host id");
        }

        // Close the deadline first, so that no new write starts and the number in flight can only fall.
        var (record, expiresAt) = (written, Deadline.ExpiresAt);
        Deadline.Close();
        written = null;
        if (record is null)
        {
            return new LeaveOutcome.LeftToExpire($"this host no longer holds host id {hostId}");
        }

        await io.WithinAsync(outstanding.WhenNone(), timing.IoTimeout);
        if (outstanding.Any)
        {
            return new LeaveOutcome.LeftToExpire(
                $"host id {hostId}: a write has not completed within {timing.IoTimeout.TotalSeconds:0} s; " +
                "no other host may take over until it does");
        }

        if (clock.Now >= expiresAt)
        {
            return new LeaveOutcome.LeftToExpire($"host id {hostId} expired before it could be released");
        }

        lastWrite = io.Write(geometry.HostIdOffset(hostId), Sector(record with { Timestamp = 0 }));
        return await lastWrite.WithinAsync(timing.IoTimeout) is { } failure
            ? new LeaveOutcome.LeftToExpire($"host id {hostId} could not be released: {failure}")
            : new LeaveOutcome.Left();
    }

    /// <summary>R25: rereads our sector to verify that it still has our name and generation.</summary>
    public async ValueTask<ConfirmOutcome> ConfirmAsync()
    {
        var expected = Generation;
        var (error, record, failure) = await ReadHostAsync(hostId);
        var ours = error == RecordError.None && record is not null && expected != 0 && record.Timestamp != 0
            && record.OwnerId == (ulong)hostId && record.OwnerGeneration == expected && record.Resource.Matches(hostName);
        return failure is not null ? ConfirmOutcome.Unknown
            : ours && Deadline.Holds() && Generation == expected ? ConfirmOutcome.Ours
            : ConfirmOutcome.NotOurs;
    }

    /// <returns>Another host id's sector; null if it cannot be read.</returns>
    public async ValueTask<LeaderRecord?> PeekAsync(int id) =>
        id >= 1 && id <= geometry.MaxHosts && await ReadHostAsync(id) is (RecordError.None, { } record, _) ? record : null;

    /// <summary>Reads the sectors of several host ids in one request.</summary>
    /// <returns>Those that could be read.</returns>
    public async ValueTask<Dictionary<int, LeaderRecord>> PeekAsync(IReadOnlyCollection<int> ids)
    {
        var first = geometry.HostIdOffset(ids.Min());
        var sectors = new byte[geometry.HostIdOffset(ids.Max()) - first + geometry.SectorSize];
        Dictionary<int, LeaderRecord> found = [];
        if (await io.ReadAsync(first, sectors, timing.IoTimeout) is not null)
        {
            return found;
        }

        foreach (var id in ids)
        {
            var sector = sectors.AsSpan((int)(geometry.HostIdOffset(id) - first), geometry.SectorSize);
            if (HostIdSector.Check(sector, geometry, lockspace, id, out var record) == RecordError.None)
            {
                found[id] = record!;
            }
        }

        return found;
    }

    /// <summary>Reads and validates one host id's sector.</summary>
    internal async ValueTask<(RecordError Error, LeaderRecord? Record, string? IoError)> ReadHostAsync(int id)
    {
        var sector = new byte[geometry.SectorSize];
        var failure = await io.ReadAsync(geometry.HostIdOffset(id), sector, timing.IoTimeout);
        return failure is null
            ? (HostIdSector.Check(sector, geometry, lockspace, id, out var record), record, null)
            : (RecordError.None, null, failure);
    }

    private async ValueTask<(LeaderRecord? Record, JoinOutcome? Refusal)> ReadOwnAsync()
    {
        var (error, record, failure) = await ReadHostAsync(hostId);
        return failure is not null ? (null, new JoinOutcome.IoFailed($"joining host id {hostId}: {failure}"))
            : error != RecordError.None ? (null, new JoinOutcome.Refused(error, geometry.HostIdOffset(hostId),
                $"host id {hostId} in lockspace '{lockspace}': {error.Explain()}"))
            : (record, null);
    }

    private byte[] Sector(LeaderRecord record)
    {
        var sector = new byte[geometry.SectorSize];
        record.Format(sector);
        return sector;
    }
}

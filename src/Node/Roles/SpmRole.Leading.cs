using Microsoft.Extensions.Logging;
using OvirtSpm.Leases.Resource;
using OvirtSpm.VolumeOps.Terms;

namespace OvirtSpm.Node.Roles;

/// <summary>One SPM term: taking over the pool, serving it, and releasing the lease.</summary>
sealed partial class SpmRole
{
    /// <summary>
    /// R26: half of the time before a suspend is spent on finding a successor. After that, the lease is released without one.
    /// </summary>
    /// <remarks>A released lease can be acquired immediately; an abandoned one only after its owner is proven dead.</remarks>
    static readonly TimeSpan SleepTimeout = SleepWatch.TermLimit / 2;

    HandOverOrder? order;
    bool steppedDown;

    /// <summary>This host ended its term only to start a new one, so it campaigns again without a pause.</summary>
    bool isOutdated;

    /// <summary>R25: the time before the deadline that is reserved for ending the term cleanly.</summary>
    TimeSpan Margin => membership.ControlArea.Timing.IoTimeout / 2;

    /// <summary>The time until the term ends without a renewal, plus 1 ms so that a timer fires after that point.</summary>
    TimeSpan TermLeft => TimeSpan.FromMilliseconds(1) + (membership.Keeper?.Deadline.Margin is { } left && left > Margin ? left - Margin : TimeSpan.Zero);

    TimeSpan NextWatch => Least(TermLeft, pace.Requests);

    static TimeSpan Least(TimeSpan one, TimeSpan other) => one < other ? one : other;

    /// <summary>Completes or rolls back the operations that a former SPM left open. It runs during the term (C8).</summary>
    public Func<ITerm, CancellationToken, Task>? Recover { get; init; }

    /// <returns>R22: the version that the next attempt must exceed, and whether the takeover failed.</returns>
    async Task<(ulong MinimumVersion, bool Failed)> LeadAsync(ulong version, ResourceLease lease, Task<LeaseLost> lost, CancellationToken stop)
    {
        // The margin must cover the time from a fence check until the write reaches the device. With no write in flight, it also lets the
        // term end cleanly before the kernel kills this process at the deadline (R25).
        var fence = new PoolFence(version, margin => lease.MayWrite(version, margin), Margin, clock, lease.ConfirmWithHostIdAsync);
        Departure? leaving = null;
        var unguarded = membership.Guard.Begin(fence, () => membership.Keeper!.Deadline.ExpiresAt);
        try
        {
            if (unguarded is not null)
            {
                // R21: other hosts rely on the watchdog that this host advertises, so it must not lead with that disarmed.
                problems.Note(RoleProblem.Takeover,
                    $"acquired the SPM lease, version {version}, but could not take over the pool: {unguarded}");
                return (0, true);
            }
            _ = DisarmInTimeAsync(fence).NoteDefects("disarming the watchdog");
            var beginning = pool.BeginAsync(fence);
            // Stop waiting for a hung takeover when the host id is lost. Otherwise this node would never rejoin.
            if (await Task.WhenAny(beginning, lost) != beginning)
            {
                return (0, false);
            }
            switch (await beginning)
            {
                case TermStart.EpochNotAbove not:
                    log.Info($"epoch {not.EpochOnDisk} is on disk, and lease version {version} is not above it: acquiring a higher one");
                    return (not.EpochOnDisk, false);
                case TermStart.Failed failed:
                    problems.Note(RoleProblem.Takeover,
                        $"acquired the SPM lease, version {version}, but could not take over the pool: {failed.Why}");
                    return (0, true);
                case TermStart.Begun begun:
                    leaving = await ServeAsync(begun.Term, lease, lost, stop);
                    return (0, false);
                default:
                    throw new InvalidOperationException("a closed set of outcomes");
            }
        }
        finally
        {
            fence.Close("the term ended");
            // R8: release the lease only after every write issued under it has completed.
            await Task.WhenAny(membership.Guard.EndAsync(fence, membership.ControlArea.WhenControlWritesReturnedAsync), lost);
            var released = !lost.IsCompleted && await ReleaseAsync(lease);
            if (leaving is not null)
            {
                await DepartAsync(leaving, version, released, ends: stop.IsCancellationRequested || Sleep.IsClosed);
            }
        }
    }

    /// <returns>The details of a voluntary step-down, with the successor if there is one; null if the term was lost.</returns>
    async Task<Departure?> ServeAsync(ITerm begun, ResourceLease lease, Task<LeaseLost> lost, CancellationToken stop)
    {
        var epoch = begun.Fence.Epoch;
        term = begun;
        Role = RoleName.Leading;
        SignalPoll();
        pool.Begun();
        log.Info($"{(begun.Fence.Deposed is null ? "" : "interim ")}SPM with epoch {epoch}"
            + $"{(begun.Seqno is { } seqno ? $", seqno {seqno}" : "")}");
        NoteTerm(epoch, begun.Fence.Deposed is not null);
        problems.Clear();
        isolation.BeginTerm(Now, epoch);
        foreach (var note in begun.Notes)
        {
            log.Warn(note);
        }
        _ = succession?.TakenAsync(epoch);
        var writing = begun.RunAsync();
        using var ending = new CancellationTokenSource();
        _ = RecoverAsync(begun, ending.Token);
        var outdated = begun.OutdatedAsync(ending.Token);
        var reasons = new StepDownReasons(Now, pace.Requests);
        var poll = Task.CompletedTask;
        Departure? leaving = null;
        try
        {
            while (leaving is null && !writing.IsCompleted && !lost.IsCompleted && begun.Fence.MayWrite())
            {
                if (stop.IsCancellationRequested || Sleep.IsClosed)
                {
                    var why = stop.IsCancellationRequested ? "this node is stopping" : "this machine is going to sleep";
                    // Record the event now, while this host still holds the lease and can write it.
                    NoteSteppingDown(epoch, why);
                    leaving = await PrepareAsync(new HandOverOrder(null, why), begun, writing, lost) ?? new Departure(null, null);
                    break;
                }
                if ((Interlocked.Exchange(ref order, null)
                    ?? reasons.Next(Now, leader, epoch, membership.Preferences, pool.WhyUnfit ?? health?.Problem)) is { } wanted)
                {
                    leaving = await PrepareAsync(wanted, begun, writing, lost);
                    continue;
                }
                if (!reasons.HasReason)
                {
                    // A user who has asked for a handover has got the answer.
                    problems.Set(RoleProblem.HandOver, null);
                }
                if (outdated.IsCompleted && await outdated is { } reason)
                {
                    (leaving, isOutdated) = (new Departure(new HandOverOrder(null, reason), null), true);
                    break;
                }
                CheckNetwork();
                // R23: keep the role while another program holds a host id, because no host could acquire it again, including this one.
                if (isolation.WhyStepDown(Now) is { } cutOff && membership.ForeignHosts().Count == 0)
                {
                    isolation.GiveAway(Now, epoch);
                    leaving = new Departure(new HandOverOrder(null, cutOff), null);
                    break;
                }
                if (poll.IsCompleted && reasons.IsPollDue(Now))
                {
                    poll = PollAsLeaderAsync(lease, begun);
                }
                await PauseAsync(writing, lost, stop);
            }
            Role = RoleName.Draining;
            if (lost.IsCompleted || !begun.Fence.MayWrite())
            {
                begun.Fence.Close(lost.IsCompleted ? (await lost).Text : "the deadline of the host id passed");
            }
            return leaving;
        }
        finally
        {
            term = null;
            problems.Set(RoleProblem.HandOver, null);
            EndLeftoverOrder();
            if (leaving is not null)
            {
                leaving.StoppedAt = clock.GetTimestamp();
            }
            // Do not wait for the recovery: its writes check the fence like any other, and its commits stop with the worker.
            ending.Cancel();
            begun.StopAccepting();
            await Task.WhenAny(writing, lost);
            log.Write(begun.Fence.ClosedBecause is null ? LogLevel.Information : LogLevel.Warning,
                $"no longer SPM: {begun.Fence.ClosedBecause ?? leaving?.Order?.Why ?? "handing over"}");
            NoteSteppingDown(epoch, begun.Fence.ClosedBecause ?? leaving?.Order?.Why ?? "handing over");
            // Wait for a poll in flight, whose stale result could be mistaken for the state after the release.
            await poll;
            await outdated;
        }
    }

    async Task PollAsLeaderAsync(ResourceLease lease, ITerm begun)
    {
        var seen = await PollAsync(lease);
        if (seen.IsReadable && seen.LeaseVersion > begun.Fence.Epoch)
        {
            // R34: the metadata writer would notice this too, but it may be stuck in a write.
            begun.Fence.Close("another host has deposed this one");
        }
        await (begun.Fence.IsOpen && seen.LeaseVersion == begun.Fence.Epoch ? RefreshRecordsAsync(seen, isOpen: true) : Task.CompletedTask);
    }

    void NoteTerm(ulong epoch, bool isInterim)
    {
        steppedDown = false;
        // Log how the previous term ended, unless it was this generation's own, which is already logged.
        if (former is { } seen && (seen.OwnerId, seen.Generation) != (membership.Identity.HostId, membership.Generation))
        {
            var host = membership.Keeper?.Hosts.Find(seen.OwnerId);
            var silent = host is { } known && known.Generation == seen.Generation ? Now - known.Since : (TimeSpan?)null;
            var owner = KnownHost.Label(seen.OwnerId, membership.RecordOf(seen.OwnerId, seen.Generation)?.Name);
            if (FormerTerm.Describe(seen, owner, silent, lastNotice, isInterim) is { } before)
            {
                History.Note(before);
            }
        }
        History.Note(PoolEvent.Of(EventKind.Led, $"'{membership.Identity.Name}' is the {(isInterim ? "interim " : "")}SPM, epoch {epoch}")
            with { Epoch = epoch });
    }

    void NoteSteppingDown(ulong epoch, string why)
    {
        if (!steppedDown)
        {
            steppedDown = true;
            History.Note(PoolEvent.Of(EventKind.SteppedDown,
                $"'{membership.Identity.Name}' is no longer the SPM: {why}") with { Epoch = epoch });
        }
    }

    async Task RecoverAsync(ITerm begun, CancellationToken ending)
    {
        try
        {
            await (Recover?.Invoke(begun, ending) ?? Task.CompletedTask);
        }
        catch (Exception broken)
        {
            Defects.Note(broken, "the recovery of unfinished operations");
            // S4: an unexpected failure must end the term, instead of silently stopping the recovery.
            begun.Fence.Close($"the recovery of unfinished operations failed: {broken.Message}");
        }
    }

    /// <summary>Searches for a successor, but gives up if the term ends or the host must suspend while it waits for replies.</summary>
    async Task<Departure?> PrepareAsync(HandOverOrder wanted, ITerm begun, Task writing, Task lost)
    {
        var preparing = PrepareAsync(wanted, begun.Fence.Epoch);
        TimeSpan? sleepsSince = null;
        while (!preparing.IsCompleted && !writing.IsCompleted && !lost.IsCompleted && begun.Fence.MayWrite())
        {
            if (Sleep.IsClosed && Now - (sleepsSince ??= Now) > SleepTimeout)
            {
                wanted.End(new HandOverEnd.Stayed("this machine is going to sleep"));
                return null;
            }
            await Task.WhenAny(preparing, writing, lost, Pause.ForAsync(Least(NextWatch, SleepTimeout / 4), clock, CancellationToken.None));
        }
        if (preparing.IsCompleted)
        {
            return await preparing;
        }
        wanted.End(new HandOverEnd.Stayed("the term ended in the meantime"));
        return null;
    }

    /// <summary>
    /// R21: disarms the watchdog at the end of the term even if the role loop is stuck, so a host with hung reads but no write in flight is
    /// not reset.
    /// </summary>
    async Task DisarmInTimeAsync(PoolFence fence)
    {
        while (fence.MayWrite())
        {
            await Pause.ForAsync(TermLeft, clock, CancellationToken.None);
        }
        fence.Close("the deadline of the host id passed");
        await membership.Guard.DisarmAsync(fence, membership.ControlArea.WhenControlWritesReturnedAsync);
    }

    async Task PauseAsync(Task writing, Task<LeaseLost> lost, CancellationToken stop)
    {
        var poke = poked;
        await Task.WhenAny(writing, lost, Pause.ForAsync(NextWatch, clock, stop), poke.Task);
        if (poke.Task.IsCompleted)
        {
            poked = Signal();
        }
    }

    /// <summary>A term that ends as planned.</summary>
    sealed record Departure(HandOverOrder? Order, HostRecord? Successor)
    {
        public long StoppedAt { get; set; }
    }
}

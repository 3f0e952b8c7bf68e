using Microsoft.Extensions.Logging;
using OvirtSpm.Guests.Watches;
using OvirtSpm.Node.Auth;
using OvirtSpm.Node.Roles;
using OvirtSpm.VolumeOps;
using OvirtSpm.VolumeOps.Terms;

namespace OvirtSpm.Node.Hosting;

/// <summary>
/// The main loop of a node. It holds the host id, runs the SPM election, and keeps serving volumes when the host id is lost and reacquired.
/// </summary>
sealed class HostNode(Membership membership, LeaderState leader, IHostedPool volumes, GuestService guests, TimeProvider clock, ILogger log)
{
    static readonly TimeSpan RejoinPause = TimeSpan.FromSeconds(1);
    static readonly TimeSpan TendingPause = TimeSpan.FromSeconds(5);

    readonly Lock gate = new();
    ILeadingPool? termPool;
    ITerm? poolTerm;
    SeenHosts? hosts;
    long? restartingSince = clock.GetTimestamp();
    long? joinedAt;

    public IControlArea ControlArea => membership.ControlArea;

    public Membership Membership => membership;

    /// <summary>The pool's volumes on this host.</summary>
    public IHostedPool Volumes => volumes;

    public GuestService Guests => guests;

    /// <summary>Runs when the node stops, while its guests can still use their volumes. It may run twice.</summary>
    public Func<Task> BeforeVolumesClose { get; set; } = () => Task.CompletedTask;

    public PoolCounters Counters => volumes.Counters;

    /// <summary>Sends handover notices. If null, hosts detect a handover only by polling the lease.</summary>
    public IPeerNotices? Peers { get; init; }

    /// <summary>The messaging between hosts; null if there is none.</summary>
    public IPeerMessages? Messages { get; init; }

    public HostHealth? Health { get; init; }

    /// <summary>R32: network reachability. If null, an SPM keeps its role even when it is unreachable.</summary>
    public INetworkView? Network { get => field ?? Messages; init; }

    /// <summary>Monitors the pool's space while this host is SPM.</summary>
    public SpaceMonitor? Space { get; init; }

    /// <summary>The path of guest I/O to the LUN; null where guests open files directly.</summary>
    public DataPathReply? DataPath { get; init; }

    /// <summary>The pool's event log.</summary>
    public IPoolHistory History { get; init; } = NoHistory.Instance;

    /// <summary>The address of the node's API; null if it has none.</summary>
    public NodeAddress? Address { get; init; }

    /// <summary>Warnings about settings that allow full access without authentication.</summary>
    public IReadOnlyList<string> AccessWarnings { get; init; } = [];

    /// <summary>Returns why the state directory cannot be written; null if it can.</summary>
    public Func<string?> StateProblem { get; init; } = () => null;

    public LeaderState Leader => leader;

    /// <summary>While the renewals are late or have not begun, the storage is the likely cause of every failure.</summary>
    public BackgroundLoops Loops { get; } = new(clock, log)
    {
        IsExcused = () => membership.Keeper is not { } keeper || keeper.SteadyFor == TimeSpan.Zero,
        Patience = LeaseTiming.CloneWatchTime(membership.Timing.IoTimeout),
    };

    /// <summary>R50: detects that this node runs on a clone of the storage; null in the simulation.</summary>
    public CloneGuard? Clones { get; init; }

    /// <summary>R57: remembers a revert of the storage across a restart; null in the simulation.</summary>
    public RevertRecord? RevertRecord { get; init; }

    public RevertHalt Halt => field ??= new RevertHalt(ControlArea, volumes, guests, RevertRecord, log);

    public IWithdrawalStore? WithdrawalStore { get; init; }

    public Withdrawal Withdrawal =>
        LazyInitializer.EnsureInitialized(ref field, () => new(membership, volumes, WithdrawalStore, clock, log));

    /// <summary>R41: whether the host's main domain has the newest pool version. Only a further domain has to ask.</summary>
    public Func<Task<bool>> HasMainRisen { get; init; } = () => Task.FromResult(true);

    /// <summary>R62: whether the node was stopped for a restart. Ask only after the stop.</summary>
    public Func<bool> IsRestarting { get; init; } = () => false;

    /// <summary>A real node gives the renewals of its host id a thread of their own.</summary>
    public Func<Func<Task<LeaseLost>>, Task<LeaseLost>> RunRenewals { get; init; } = renew => renew();

    public VersionGate Gate => field ??= new VersionGate(membership, HasMainRisen, clock, log);

    /// <summary>Checks that other hosts can use this node's address; null if it has none.</summary>
    public Reachability? Reach => field ??= Address is { } address ? new Reachability(membership, address, log) : null;

    /// <summary>Authenticates remote clients; null if they are not served.</summary>
    public AuthorityKeeper? RemoteAuth { get; init; }

    /// <summary>R26: keeps this host from being SPM while it suspends.</summary>
    public SleepGate Sleep { get; init; } = new();

    /// <summary>Closes <see cref="Sleep"/> before a suspend; null if suspends are not monitored.</summary>
    public SleepWatch? SleepWatch { get; init; }

    /// <summary>The guests that the previous node process watched have been restored.</summary>
    public bool HasGuests { get; private set; }

    /// <inheritdoc cref="StatusReply.RestartingSeconds"/>
    public TimeSpan? RestartingFor => restartingSince is { } since ? clock.GetElapsedTime(since) : null;

    /// <inheritdoc cref="StatusReply.JoinedSeconds"/>
    public TimeSpan? JoinedFor => joinedAt is { } since ? clock.GetElapsedTime(since) : null;

    public ILogger Log => log;

    public TimeProvider Clock => clock;

    public long Timestamp => clock.GetTimestamp();

    public TimeSpan ElapsedSince(long timestamp) => clock.GetElapsedTime(timestamp);

    public Task DelayAsync(TimeSpan time) => Task.Delay(time, clock);

    public RoleName Role => leader.Role?.Role ?? RoleName.Joining;

    public SpmRole? SpmRole => leader.Role;

    /// <inheritdoc cref="LeaderState.Pool"/>
    public ILeadingPool? Pool => leader.Pool;

    ILeadingPool PoolOf(ITerm term)
    {
        lock (gate)
        {
            if (poolTerm != term)
            {
                (termPool, poolTerm) = (volumes.PoolOf(term), term);
            }
            return termPool!;
        }
    }

    /// <summary>
    /// Runs until stopped. It then hands the role over and releases the host id, but leaves active volumes in the activation map.
    /// </summary>
    /// <param name="joined">Called once, when the host id is first acquired.</param>
    /// <exception cref="Refusal">The host id or name is in use, or the data on the LUN is damaged.</exception>
    public async Task RunAsync(Action joined, CancellationToken stop)
    {
        using var stopping = stop.Register(() => restartingSince = clock.GetTimestamp());
        using var running = CancellationTokenSource.CreateLinkedTokenSource(stop);
        if (RevertRecord?.Read() is { } evidence)
        {
            ControlArea.Halt.Raise(evidence);
        }
        Withdrawal.Restore();
        var halting = Halt.RunAsync(Loops, running.Token).NoteDefects("the halt after a revert");
        try
        {
            if (await TryLockHostIdAsync(stop))
            {
                // The watch outlasts the request to stop, because a stopping node still serves its volumes.
                _ = volumes.WatchForFenceAsync(running.Token).NoteDefects("watching for this boot's fence");
                _ = Withdrawal.RunAsync(running.Token).NoteDefects("withdrawing from the domain");
                await RunToEndAsync(joined, stop);
            }
        }
        finally
        {
            running.Cancel();
            await halting;
            // This is needed even if the node stops before it has acquired its host id.
            await volumes.HangUpAsync();
        }
    }

    async Task RunToEndAsync(Action joined, CancellationToken stop)
    {
        // R21: all writes of the previous process have completed, so a watchdog that it left armed may be disarmed. An unsuitable watchdog
        // is rejected here.
        if (membership.Guard.Watchdog.Prepare(membership.ControlArea.Timing) is { } unfit)
        {
            throw Refusal.Conflict(unfit);
        }
        log.Write(membership.Guard.Watchdog.IsUnsafe ? LogLevel.Warning : LogLevel.Information, membership.Guard.Watchdog.IsUnsafe
            ? "watchdog: none (unsafe): only one host acknowledges changes at a time, "
                + "but a write already queued when this host hangs may land late"
            : membership.Guard.Watchdog is ServerFence ? $"watchdog: {membership.Guard.Watchdog.Name}"
            : $"watchdog: {membership.Guard.Watchdog.Name}, armed while this node is SPM; "
                + $"resets this machine within {membership.ControlArea.Timing.WatchdogTimeout.TotalSeconds:0} s of a missed deadline");
        await membership.RefreshRecordsAsync();
        await (ControlArea.Halt.IsRaised ? Task.CompletedTask : volumes.RestoreAsync());
        guests.Restore();
        HasGuests = true;
        var first = true;
        log.Info($"acquiring host id {membership.Identity.HostId}: {membership.ControlArea.Timing.JoinFree.TotalSeconds:0} s; "
            + $"up to {membership.ControlArea.Timing.JoinHeld.TotalSeconds:0} s if another node did not release it");
        var moves = new MoveWatch(membership, volumes, clock, () => leader.Role?.Term is not null, RunRenewals);
        while (!stop.IsCancellationRequested)
        {
            await moves.RefuseMovedAsync();
            if (ControlArea.Halt.IsRaised)
            {
                // R57, R65: the node stays only to report the problem, and to keep its guests from writing.
                restartingSince = null;
                await PauseAsync(RejoinPause, stop);
                continue;
            }
            // R11: check before joining, too. A host that was confirmed dead may never regain its host id, and must stop serving its
            // volumes.
            await volumes.DropUnmarkedAsync();
            try
            {
                if (!first)
                {
                    await membership.JoinAsync(stop);
                }
                else if (!await Gate.TryJoinAsync(stop))
                {
                    await PauseAsync(RejoinPause, stop);
                    continue;
                }
            }
            catch (Refusal refusal) when (!first || refusal.Code == RefusalCode.Unavailable)
            {
                log.Warn(refusal.Message);
                await PauseAsync(RejoinPause, stop);
                continue;
            }
            catch (IOException failed)
            {
                log.Warn(failed.Message);
                await PauseAsync(RejoinPause, stop);
                continue;
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                break;
            }
            log.Info($"host id {membership.Identity.HostId} held, generation {membership.Generation}");
            // R58: the renewals begin at once, because a host that adopts many volumes must not seem silent.
            using var renewing = new CancellationTokenSource();
            var lost = moves.RenewAsync(membership.Keeper!, renewing);
            try
            {
                foreach (var note in await volumes.AdoptAsync(membership.Generation))
                {
                    log.Info(note);
                }
            }
            catch (IOException failed)
            {
                // Stale map entries only keep extents from being freed. That is no reason to stop serving this host's guests.
                log.Warn($"volumes left active by a previous run of this node are not cleaned up yet: {failed.Message}");
            }
            catch (Refusal refusal)
            {
                renewing.Cancel();
                await lost;
                await membership.LeaveServingAsync();
                if (first)
                {
                    throw;
                }
                log.Warn(refusal.Message);
                await PauseAsync(RejoinPause, stop);
                continue;
            }
            // Run this in the background, so that hung storage does not delay the SPM role. Without active volumes, there is nothing to
            // drop.
            var dropping = DropUnmarkedAsync(stop).NoteDefects("closing unmarked volumes");
            if (first)
            {
                joinedAt = clock.GetTimestamp();
                restartingSince = stop.IsCancellationRequested ? restartingSince : null;
                joined();
                first = false;
            }
            await ServeAsync(lost, renewing, stop);
            await dropping;
        }
        // A node that stops without its host id serves its volumes until it exits.
        await BeforeVolumesClose();
        await guests.StopAsync();
    }

    /// <summary>
    /// R11: closes the volumes that the activation map does not list. Retries until the map can be read or the node stops.
    /// </summary>
    async Task DropUnmarkedAsync(CancellationToken stop)
    {
        while (!await volumes.DropUnmarkedAsync() && !stop.IsCancellationRequested)
        {
            await PauseAsync(RejoinPause, stop);
        }
    }

    /// <summary>R7: waits for the lock of the previous node process, which the kernel holds until all its writes have completed.</summary>
    /// <returns>False if the node is stopped while it waits.</returns>
    async Task<bool> TryLockHostIdAsync(CancellationToken stop)
    {
        var limit = membership.ControlArea.Timing.HostDead;
        var started = clock.GetTimestamp();
        var warned = false;
        while (!membership.TryLockSector())
        {
            if (clock.GetElapsedTime(started) > limit)
            {
                throw Refusal.Conflict(
                    $"another process on this machine has used host id {membership.Identity.HostId} of this pool for the last {limit.TotalSeconds:0} s. Stop it, or give this node another host id.");
            }
            if (!warned && clock.GetElapsedTime(started) > RejoinPause)
            {
                warned = true;
                log.Warn($"another process on this machine uses host id {membership.Identity.HostId} of this pool: "
                    + $"waiting up to {limit.TotalSeconds:0} s for it to exit. If it should keep running, "
                    + "stop this node and give it another host id.");
            }
            await PauseAsync(TimeSpan.FromMilliseconds(50), stop);
            if (stop.IsCancellationRequested)
            {
                return false;
            }
        }
        return true;
    }

    async Task ServeAsync(Task<LeaseLost> lost, CancellationTokenSource renewing, CancellationToken stop)
    {
        var succession = Peers is { } peers ? new Succession(membership, peers, clock) : null;
        var role = new SpmRole(volumes, membership, clock, log, succession, Health)
        {
            Recover = (term, ended) => PoolOf(term).RecoverAsync(ended),
            Sleep = Sleep,
            History = History,
            Network = Network,
        };
        leader.Join(role, PoolOf, Clones);
        using var serving = new CancellationTokenSource();
        var clearing = TendAsync(serving.Token);
        await role.RunAsync(lost, stop);
        serving.Cancel();
        if (ControlArea.Halt.IsRaised)
        {
            await lost;
            return;
        }
        if (lost.IsCompleted)
        {
            log.Error($"host id {membership.Identity.HostId} is lost: {(await lost).Text}. Active volumes keep working; "
                + "nothing new is activated until it is reacquired.");
            return;
        }
        // Finish before releasing the host id, because its activation map may then pass to another machine.
        await clearing;
        await BeforeVolumesClose();
        // R8: close the volumes first. A guest that writes continuously would always have a write in flight.
        await volumes.CloseAsync();
        // R33 spares no wait without a watchdog timeout.
        var keepsHostId = IsRestarting() && membership.Timing.WatchdogTimeout > TimeSpan.Zero;
        await (keepsHostId ? membership.Keeper!.RenewSoonAsync() : Task.CompletedTask);
        renewing.Cancel();
        await lost;
        await membership.LeaveAsync(keepsHostId);
        log.Info(keepsHostId ? "host id kept for the next process" : "host id released");
    }

    /// <summary>Each job has its own loop, so that one that fails or hangs holds up no other.</summary>
    Task TendAsync(CancellationToken ended) => Task.WhenAll(
        Loops.EveryAsync("pool maintenance", TendingPause, () => Pool?.TendAsync() ?? Task.CompletedTask, ended),
        Loops.EveryAsync("volume maintenance", TendingPause, () => volumes.TendAsync(membership.Generation), ended),
        Loops.EveryAsync("pool version", TendingPause, () => Gate.TendAsync(leader.Role?.Term?.Fence), ended),
        Loops.EveryAsync("checking this node's address", TendingPause, () => Reach?.CheckAsync() ?? Task.CompletedTask, ended),
        Loops.EveryAsync("recording changes of hosts", TendingPause, RecordHostChangesAsync, ended));

    Task RecordHostChangesAsync()
    {
        HostRecord? RecordOf(HostView host) => membership.RecordOf(host.Id, host.Generation);
        Counters.BeforeFenceEvent ??= () => RecordHostChangesAsync();
        hosts ??= new SeenHosts(History, host => KnownHost.Label(host.Id, RecordOf(host)?.Name),
            host => volumes.Layers.Claims.IsOff(host.Id) || RecordOf(host) is { } record && volumes.Layers.IsFenced(record));
        var (isSpm, table) = (leader.Role?.Term is not null, membership.Keeper?.Hosts);
        if (isSpm || leader.Route() is LeaderRoute.There there && table?.Find(there.HostId) is { } spm
            && spm.UnchangedFor < LeaseTiming.CloneWatchTime(membership.Timing.IoTimeout) && !volumes.Layers.Claims.IsOff(spm.Id))
        {
            hosts.Update(table?.Snapshot() ?? [], isSpm);
        }
        return Task.CompletedTask;
    }

    Task PauseAsync(TimeSpan pause, CancellationToken stop) => Pause.ForAsync(pause, clock, stop);
}

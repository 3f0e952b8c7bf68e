using System.Threading.Channels;
using OvirtSpm.Monitor.Orders;
using OvirtSpm.Monitor.Qmp;
using OvirtSpm.Monitor.Watermark;

namespace OvirtSpm.Monitor.Guests;

/// <summary>The event loop for one guest: sets the write thresholds of its disks, requests extends, and resumes it after a pause.</summary>
/// <remarks>
/// The loop runs short actions from one queue, and never waits for QEMU or the SPM: an action starts a command or request, whose result is
/// posted back to the queue. A slow reply for one disk therefore delays no other, and no locks are needed. Actions may run inline on the
/// thread that posts them.
/// </remarks>
public sealed partial class GuestWatch
{
    private readonly IGuestMonitor connection;
    private readonly GuestDisks disks;
    private readonly IExtendRequests requests;
    private readonly PollSchedule schedule = new();
    private readonly GuestWatchOptions options;
    private readonly TimeProvider clock;
    private readonly MonitorInstruments instruments;
    private readonly string name;
    private readonly Channel<Action> queue =
        Channel.CreateUnbounded<Action>(new() { AllowSynchronousContinuations = true, SingleReader = true });

    private CancellationToken stop;
    private ITimer? pollTimer;
    private volatile IGuestSession? session;
    private long sessions, runChanges;
    private long? doubtedSince;
    private bool hasPolled, polling, pollAgain;
    private BlockState? lastPoll;
    private string runStatus = "unknown", pollTrouble = "";
    private string? shutdownReason;
    private volatile GuestState state;

    /// <param name="transport">Connects to a dedicated QMP socket, because QEMU serves one client per socket.</param>
    /// <param name="findVolume">Maps a protocol node to the volume that it has open; returns null for any other node.</param>
    public GuestWatch(
        IQmpTransport transport, Func<NodeDescription, VolumeKey?> findVolume, IExtendRequests requests, IStorageProbe storage, GrowthRule policy,
        TimeProvider clock, MonitorInstruments instruments, GuestWatchOptions? options = null)
        : this(
            MonitorOf(transport, options ?? GuestWatchOptions.Default, clock), findVolume, requests, storage, policy, clock, instruments,
            options)
    {
    }

    public GuestWatch(
        IGuestMonitor monitor, Func<NodeDescription, VolumeKey?> findVolume, IExtendRequests requests, IStorageProbe storage,
        GrowthRule policy, TimeProvider clock, MonitorInstruments instruments, GuestWatchOptions? options = null)
    {
        this.options = options ?? GuestWatchOptions.Default;
        (this.storage, this.clock, this.instruments, name) = (storage, clock, instruments, monitor.Name);
        pause = new(this.options.Pauses);
        (connection, this.requests, this.findVolume) = (monitor, requests, findVolume);
        connection.Changed += () => Post(static () => { });
        disks = new(findVolume, requests, policy, clock, instruments, this.options, Post, SetThreshold, Resume, PollIfPaused);
        doubtedSince = clock.GetTimestamp();
        state = new(name, false, runStatus, connection.Trouble, 0, [], pause.Policy, false) { DoubtedSince = doubtedSince };
    }

    /// <summary>The detail of a watch whose monitor lacks the commands of a virtual machine.</summary>
    public const string NoGuest = "this QMP socket belongs to no guest, but for example to qemu-storage-daemon";

    /// <summary>The latest state of the guest; safe to read from any thread.</summary>
    public GuestState State => state;

    /// <summary>Raised from the loop after <see cref="State"/> is updated. Handlers must not block.</summary>
    public event Action<GuestState>? Changed;

    /// <summary>Runs until stopped. Survives a lost monitor, slow answers and refusals; throws only for broken invariants.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        this.stop = stop;
        disks.Stop = stop;
        using var timer = pollTimer = clock.CreateTimer(_ => Post(Poll), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        var following = FollowSessionsAsync();
        try
        {
            await foreach (var action in queue.Reader.ReadAllAsync(stop))
            {
                action();
                Publish();
            }
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
        }
        await following;
        session = null;
        state = state with { Connected = false, Detail = "the watch was stopped" };
    }

    /// <summary>
    /// Reports that a volume was extended outside this watch, and that the new size is usable on this host. The caller must hold no lock.
    /// </summary>
    public void VolumeGrew(VolumeKey volume, long allocatedBytes) => Post(() =>
    {
        disks.Grew(volume, allocatedBytes);
        // A write was held, so the guest is faster than the last poll showed.
        if (connection is BorrowedMonitor && disks.VirtualBytes.ContainsKey(volume))
            Poll();
    });

    /// <summary>Polls the guest's disks immediately, for example after a hotplug, for which QEMU sends no event.</summary>
    public void PollNow() => Post(Poll);

    /// <summary>Rereads the sizes of the guest's disks after a change, and forgets the disks that are gone.</summary>
    public void RefreshDisks() => Post(() =>
    {
        disks.ForgetSizes();
        Poll();
    });

    /// <summary>Raw QMP commands on the current session; null if there is none, or if the socket is borrowed.</summary>
    public GuestOrders? Orders => session?.Orders;

    /// <summary>
    /// The current session, or null while disconnected. Never null for a borrowed socket, which connects for each request.
    /// </summary>
    public IGuestSession? Session => session ?? connection as BorrowedMonitor;

    /// <summary>Sessions over a QMP socket that only the watch uses.</summary>
    public static IGuestMonitor MonitorOf(IQmpTransport transport, GuestWatchOptions options, TimeProvider clock) =>
        new QmpMonitor(transport.Name, new(transport, options.Limits, options.Reconnect, clock));

    private void Post(Action action) => queue.Writer.TryWrite(action);

    private void Publish()
    {
        var connected = session is not null && hasPolled;
        if (!connected || polling || runStatus is not ("running" or "paused"))
            doubtedSince ??= clock.GetTimestamp();
        state = new(
            name, connected, session is null ? "unknown" : runStatus, Detail(), sessions, disks.Snapshot(), pause.Policy, pause.IsPaused)
        {
            VirtualBytes = disks.VirtualBytes,
            InternalSnapshots = lastPoll?.InternalSnapshots ?? 0,
            Covered = disks.Covered,
            OtherTargets = disks.OtherTargets,
            Files = lastPoll?.Files ?? [],
            ShutdownReason = shutdownReason,
            DoubtedSince = doubtedSince,
            IsUnreadable = session is not null && !hasPolled && pollTrouble.Length > 0,
        };
        Changed?.Invoke(state);
    }

    private string Detail()
    {
        if (session is null)
            return killed.Length > 0 ? killed : connection.Trouble;
        if (pollTrouble.Length > 0)
            return pollTrouble;
        // A guest that was starting, or whose monitor was reconnecting, still counts as such until its first poll.
        return hasPolled ? resumeTrouble : connection.Trouble;
    }

    private async Task FollowSessionsAsync()
    {
        await foreach (var opened in connection.SessionsAsync(stop))
        {
            Post(() => Begin(opened));
            try
            {
                await foreach (var happened in opened.EventsAsync(stop))
                    Post(() => Handle(opened, happened));
            }
            catch (QmpSessionException ended)
            {
                Post(() => Lose(opened, ended.Message));
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
            }
        }
    }

    private void Begin(IGuestSession opened)
    {
        (session, hasPolled, polling, pollAgain, pollTrouble) = (opened, false, false, false, "");
        (lastPoll, shutdownReason) = (null, null);
        BeginPauses();
        sessions++;
        instruments.Sessions.Add(1);
        Poll();
    }

    private void Lose(IGuestSession ended, string reason)
    {
        if (session != ended)
            return;
        session = null;
        pause = pause.Interrupted();
        disks.DetachAll($"the monitor connection was lost: {reason}");
    }

    private void Handle(IGuestSession from, GuestEvent happened)
    {
        if (session != from)
            return;
        switch (happened)
        {
            case GuestEvent.ThresholdPassed passed:
                disks.ThresholdPassed(passed);
                break;
            case GuestEvent.IoError error:
                runChanges++;
                ApplyError(error);
                break;
            case GuestEvent.Resumed:
                (runChanges, runStatus, resumeTrouble, pause) = (runChanges + 1, "running", "", pause.Interrupted());
                causes.Resumed();
                disks.Resumed();
                break;
            case GuestEvent.Paused:
                runChanges++;
                Poll();
                break;
            case GuestEvent.ShutDown ended:
                shutdownReason = ended.Reason;
                break;
            case GuestEvent.DisksChanged:
                Poll();
                break;
        }
    }

    /// <summary>
    /// Polls the guest's state: on connecting, after block graph changes, and periodically in case an event was lost.
    /// </summary>
    private void Poll()
    {
        if (session is not { } current)
            return;
        if (polling)
        {
            pollAgain = true;
            return;
        }
        polling = true;
        disks.BeginPoll();
        var scope = schedule.Next(lastPoll, disks, hasEvents: connection is not BorrowedMonitor, Now);
        if (causes.NeedsIoStatus)
            scope |= PollScope.IoStatusIfPaused;
        Begin(async () =>
        {
            var (before, began, last, needsEvidence) = (runChanges, Now, lastPoll, causes.NeedsEvidence);
            try
            {
                var polled = await current.PollAsync(last, scope, stop);
                var isStorageFull = needsEvidence && polled.RunStatus == "io-error" && await IsStorageFullAsync();
                return () => ApplyPoll(polled, began, before == runChanges, isStorageFull);
            }
            catch (QmpCommandException refused) when (refused.ErrorClass == "CommandNotFound")
            {
                return () =>
                {
                    pollTrouble = NoGuest;
                    FinishPoll(options.PollInterval);
                };
            }
        }, current, trouble =>
        {
            pollTrouble = $"cannot read the guest's disks: {trouble}";
            FinishPoll(options.UnarmedPollInterval);
        });
    }

    private void ApplyPoll(BlockState polled, TimeSpan began, bool sameRun, bool isStorageFull)
    {
        (runStatus, lastPoll) = (polled.RunStatus, polled);
        (hasPolled, pollTrouble) = (true, "");
        doubtedSince = runStatus is "running" or "paused" ? null : doubtedSince;
        disks.ApplyPoll(polled);
        // A pause or resume during the poll makes the polled pause state stale, so poll again.
        if (sameRun)
            ApplyRunState(polled, began, isStorageFull);
        pollAgain |= !sameRun;
        FinishPoll(disks.NeedPolling || NeedsClosePolling ? options.UnarmedPollInterval : options.PollInterval);
    }

    private void FinishPoll(TimeSpan next)
    {
        polling = false;
        if (pollAgain)
        {
            pollAgain = false;
            Poll();
            return;
        }
        pollTimer!.Change(next, Timeout.InfiniteTimeSpan);
    }

    private void SetThreshold(GuestDisk disk, long offsetBytes)
    {
        if (session is not { } current)
            return;
        var node = disk.NodeName;
        Begin(async () =>
        {
            await current.SetThresholdAsync(node, offsetBytes, stop);
            return () => disks.ThresholdSet(disk, offsetBytes);
        }, current, trouble =>
        {
            disks.ThresholdFailed(disk, $"the threshold of node {node} was not set: {trouble}");
            pollTimer!.Change(options.UnarmedPollInterval, Timeout.InfiniteTimeSpan);
        });
    }

    /// <summary>Starts an exchange with QEMU. The loop runs the action that it returns, unless the session has changed by then.</summary>
    private async void Begin(Func<Task<Action>> talk, IGuestSession current, Action<string> fail)
    {
        Action then;
        try
        {
            then = await talk();
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            return;
        }
        catch (Exception trouble) when (trouble is QmpCommandException or QmpSessionException)
        {
            then = () => fail(trouble.Message);
        }
        Post(() =>
        {
            if (session == current)
                then();
        });
    }
}

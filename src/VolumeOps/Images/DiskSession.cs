namespace OvirtSpm.VolumeOps.Images;

/// <summary>
/// Keeps a disk open for a client's requests until the session is finished, cancelled, or idle for <paramref name="idleLimit"/>.
/// </summary>
/// <typeparam name="T">The disk or chain that the requests operate on.</typeparam>
/// <param name="what">The operation's name in error messages, such as "an upload".</param>
sealed class DiskSession<T>(string what, TimeSpan idleLimit, TimeProvider clock) where T : class
{
    static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    readonly Lock gate = new();
    readonly TaskCompletionSource opened = New(), finished = New(), drained = New();
    T? disk;
    Func<bool> holds = () => false;
    bool closed;
    int inFlight;
    long lastActivity = clock.GetTimestamp();

    /// <summary>Set while another host's node moves the data. Its keepalives do not show that its client is active.</summary>
    (TimeSpan Limit, long HeardAt)? silence;

    /// <summary>Completes when the session starts accepting requests.</summary>
    public Task Opened => opened.Task;

    /// <summary>Returns after <see cref="Finish"/>, once no request is in flight. Throws if the session ends in any other way.</summary>
    /// <param name="mayContinue">The SPM's fence. After its deadline, another host may change the disk.</param>
    public async Task RunAsync(T target, Func<bool> mayContinue, CancellationToken stop)
    {
        lock (gate)
        {
            (disk, holds, lastActivity) = (target, mayContinue, clock.GetTimestamp());
        }
        opened.SetResult();
        var finishing = finished.Task.InCallersContext();
        try
        {
            while (!finished.Task.IsCompleted)
            {
                stop.ThrowIfCancellationRequested();
                if (!mayContinue())
                {
                    throw TermEnded();
                }
                RefuseIdle();
                using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop);
                var pause = Pause.ForAsync(PollInterval, clock, ended.Token);
                await Task.WhenAny(finishing, pause);
                ended.Cancel();
                await pause;
            }
        }
        finally
        {
            // R13: wait for the requests in flight, so that the caller regains exclusive use of the disk.
            await CloseAsync();
        }
    }

    /// <summary>Stops accepting requests; those in flight still complete. Idempotent.</summary>
    /// <param name="validate">A precondition check. If it throws, the session stays open.</param>
    public void Finish(Action? validate = null)
    {
        lock (gate)
        {
            if (finished.Task.IsCompleted)
            {
                return;
            }
            Disk();
            validate?.Invoke();
            closed = true;
            finished.SetResult();
        }
    }

    /// <summary>Resets the idle timer.</summary>
    public void KeepAlive()
    {
        lock (gate)
        {
            lastActivity = clock.GetTimestamp();
        }
    }

    /// <summary>Ends the session unless this is called again in time.</summary>
    /// <param name="limit">Null if no further call will come.</param>
    public void LimitSilence(TimeSpan? limit)
    {
        lock (gate)
        {
            silence = limit is { } time ? (time, clock.GetTimestamp()) : null;
        }
    }

    public Task UseAsync(Func<T, Task> use) => UseAsync(async mine =>
    {
        await use(mine);
        return true;
    });

    public async Task<TResult> UseAsync<TResult>(Func<T, Task<TResult>> use)
    {
        T mine;
        lock (gate)
        {
            mine = Disk();
            inFlight++;
        }
        try
        {
            var result = await use(mine);
            // Check the fence afterwards: data read after the deadline may include part of another SPM's change.
            return holds() ? result : throw TermEnded();
        }
        finally
        {
            lock (gate)
            {
                inFlight--;
                lastActivity = clock.GetTimestamp();
                if (closed && inFlight == 0)
                {
                    drained.TrySetResult();
                }
            }
        }
    }

    /// <summary>Returns the disk, or throws if the session is not open. The caller must hold the lock.</summary>
    T Disk() => closed ? throw (holds() ? Refusal.Conflict($"{what} is closed and accepts no more requests.") : TermEnded())
        : disk ?? throw Refusal.Unavailable($"{what} is being prepared; try again in a moment.");

    Refusal TermEnded() =>
        Refusal.NotLeader($"this host stopped being SPM during {what}. Start again; the request goes to the current SPM.");

    void RefuseIdle()
    {
        lock (gate)
        {
            if (inFlight > 0)
            {
                return;
            }
            if (clock.GetElapsedTime(lastActivity) > idleLimit)
            {
                throw Cancelled($"no request arrived for {idleLimit.TotalMinutes:0.#} minutes");
            }
            if (silence is var (limit, heardAt) && clock.GetElapsedTime(heardAt) > limit)
            {
                throw Cancelled($"the host that moves the data has been silent for {limit.TotalSeconds:0} s");
            }
        }
    }

    Refusal Cancelled(string cause) => Refusal.Conflict($"{cause}, so {what} was cancelled. Start it again.");

    Task CloseAsync()
    {
        lock (gate)
        {
            closed = true;
            return inFlight == 0 ? Task.CompletedTask : drained.Task;
        }
    }

    static TaskCompletionSource New() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}

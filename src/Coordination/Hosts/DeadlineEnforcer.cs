namespace OvirtSpm.Coordination.Hosts;

/// <summary>Ends a term that does not end by itself, by killing the process, resetting the machine, or vetoing renewals.</summary>
/// <remarks>
/// R21: the timer and the watchdog are armed from the acquisition of the SPM lease until the fence is closed and every write has completed.
/// After that, the node and its guests keep running, even if a read hangs.
/// </remarks>
/// <param name="stuckAfter">
/// R27: the limit for one step of the metadata writer, normally the duration of a lease. Each I/O of a step may take T.
/// </param>
sealed class DeadlineEnforcer(WatchdogKind kind, IWatchdog watchdog, IKillTimer? killTimer, TimeSpan stuckAfter, ILeaseObserver? inner = null) : ILeaseObserver
{
    /// <summary>Creates an enforcer without a kill timer or watchdog, for offline commands and simulations.</summary>
    public DeadlineEnforcer(TimeSpan stuckAfter, ILeaseObserver? inner = null) : this(WatchdogKind.None, new NoWatchdog(), null, stuckAfter, inner)
    {
    }

    readonly Lock gate = new();
    readonly List<PoolFence> terms = [];
    readonly List<PoolFence> armed = [];

    public WatchdogKind Kind => kind;

    public IWatchdog Watchdog => watchdog;

    /// <summary>R27: why the host id must not be renewed; null when it may.</summary>
    public string? Objection()
    {
        lock (gate)
        {
            return terms.Any(fence => fence.OldestStepAge > stuckAfter)
                ? $"a write to the pool's metadata has made no progress for {stuckAfter.TotalSeconds:0} s because the storage is not " +
                  "responding; giving up the SPM lease"
                : null;
        }
    }

    /// <summary>Arms the timer and the watchdog. Call it before any write under the lease.</summary>
    /// <param name="deadline">
    /// Returns the host id's deadline, or null if the id is lost. It is called under the lock; otherwise a concurrent renewal could be
    /// missed, and the outdated deadline would kill a healthy host.
    /// </param>
    /// <returns>Why this term must not begin; null when all is armed.</returns>
    public string? Begin(PoolFence fence, Func<TimeSpan?> deadline)
    {
        lock (gate)
        {
            if (deadline() is not { } expiresAt)
            {
                return "the host id is lost";
            }
            armed.Add(fence);
            terms.Add(fence);
            return Arm(expiresAt);
        }
    }

    /// <summary>
    /// Closes the fence, waits for all writes, and disarms unless another fence is armed. Until then, renewals keep advancing the deadline.
    /// </summary>
    /// <param name="writesReturned">R8: completes when every write that was issued has returned.</param>
    public async Task DisarmAsync(PoolFence fence, Func<Task> writesReturned)
    {
        fence.Close("the SPM term ended");
        await writesReturned();
        lock (gate)
        {
            if (armed.Remove(fence) && armed.Count == 0)
            {
                killTimer?.Disarm();
                watchdog.Disarm();
            }
        }
    }

    /// <summary>Disarms and forgets a term. Until then, a writer that is stuck in the term vetoes renewals (R27).</summary>
    public async Task EndAsync(PoolFence fence, Func<Task> writesReturned)
    {
        await DisarmAsync(fence, writesReturned);
        lock (gate)
        {
            terms.Remove(fence);
        }
    }

    public void Renewed(TimeSpan took, TimeSpan marginBefore, TimeSpan expiresAt)
    {
        lock (gate)
        {
            if (armed.Count > 0)
            {
                Arm(expiresAt);
            }
        }
        inner?.Renewed(took, marginBefore, expiresAt);
    }

    public void RenewalFailed(string why, TimeSpan margin) => inner?.RenewalFailed(why, margin);

    public void Lost(LeaseLost lost) => inner?.Lost(lost);

    string? Arm(TimeSpan expiresAt)
    {
        killTimer?.Arm(expiresAt);
        return watchdog.Feed(expiresAt) is { } why ? $"the watchdog cannot be armed: {why}" : null;
    }
}

namespace OvirtSpm.Node.Roles;

/// <summary>Tracks whether this host's renewals and commits are fast enough for it to be SPM.</summary>
/// <remarks>Thread-safe: the renewal loop and the pool's worker update it, and the role loop and handover notices read it.</remarks>
sealed class HostHealth(LeaseTiming timing, TimeProvider clock, ILeaseObserver? next = null) : ILeaseObserver
{
    /// <summary>
    /// How long a host stays unfit after stepping down for slowness. A follower makes no commits that could show its recovery.
    /// </summary>
    public static readonly TimeSpan Recovery = TimeSpan.FromSeconds(60);

    readonly Lock guard = new();
    SlownessCounter renewals, commits;
    TimeSpan? recoversAt;

    /// <summary>The threshold for a slow operation: half the I/O timeout, but at least a second.</summary>
    public TimeSpan SlowAfter => timing.IoTimeout / 2 > TimeSpan.FromSeconds(1) ? timing.IoTimeout / 2 : TimeSpan.FromSeconds(1);

    /// <summary>Why this host should not be SPM; null if it is healthy.</summary>
    public string? Problem
    {
        get
        {
            lock (guard)
            {
                return renewals.IsSick ? $"its lease renewals fail or take longer than {SlowAfter.TotalSeconds:0.#} s"
                    : commits.IsSick ? $"its commits take longer than {SlowAfter.TotalSeconds:0.#} s"
                    : recoversAt > clock.GetElapsedTime(0) ? "it recently stepped down because it was slow"
                    : null;
            }
        }
    }

    public void Renewed(TimeSpan took, TimeSpan marginBefore, TimeSpan expiresAt)
    {
        Note(ref renewals, took > SlowAfter);
        next?.Renewed(took, marginBefore, expiresAt);
    }

    public void RenewalFailed(string why, TimeSpan margin)
    {
        Note(ref renewals, bad: true);
        next?.RenewalFailed(why, margin);
    }

    public void Lost(LeaseLost lost) => next?.Lost(lost);

    public void Committed(TimeSpan took) => Note(ref commits, took > SlowAfter);

    /// <summary>The role went to a healthier host.</summary>
    public void SteppedDown()
    {
        lock (guard)
        {
            (commits, recoversAt) = (default, clock.GetElapsedTime(0) + Recovery);
        }
    }

    void Note(ref SlownessCounter strain, bool bad)
    {
        lock (guard)
        {
            strain = strain.After(bad);
        }
    }
}

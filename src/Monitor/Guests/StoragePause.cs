namespace OvirtSpm.Monitor.Guests;

/// <summary>What to do with a guest that is paused on a storage error.</summary>
public abstract record PauseDecision
{
    private PauseDecision() { }

    /// <summary>The guest is not paused on a storage error.</summary>
    public sealed record Nothing : PauseDecision;

    /// <summary>The guest may be resumed if its storage has recovered.</summary>
    public sealed record Try : PauseDecision;

    /// <param name="Reason">Why the guest stays paused; shown to the user.</param>
    public sealed record Hold(string Reason) : PauseDecision;

    /// <param name="PausedFor">How long the guest has been observed to be paused.</param>
    public sealed record Kill(TimeSpan PausedFor) : PauseDecision;
}

/// <summary>Tracks how long a guest has been paused on a storage error, and applies its policy. Immutable.</summary>
/// <remarks>
/// QEMU does not report when it paused a guest. The pause began between the start of the last poll that saw the guest running and the first
/// poll that saw it paused.
/// <see cref="ResumeBehavior.Kill"/> is conservative with both bounds. It stops resuming the guest KillAfter after the earlier one, because
/// the guest may have been restarted elsewhere. It kills the guest KillAfter after the later one, so that no guest is killed early. In
/// between, the guest stays paused.
/// </remarks>
public sealed record StoragePause(PausePolicy Policy)
{
    /// <summary>
    /// The delay between resumes of a guest that keeps pausing: it may be hitting bad sectors on storage whose paths work.
    /// </summary>
    public static readonly BackOff TryAgain = new(TimeSpan.FromSeconds(2), TimeSpan.FromMinutes(1));

    /// <summary>A guest that runs this long after a resume is considered recovered, and its backoff is reset.</summary>
    public static readonly TimeSpan Settled = TimeSpan.FromMinutes(1);

    /// <summary>The backoff has then outlasted a short outage.</summary>
    private const int ManyTries = 5;

    private TimeSpan? RanAt { get; init; }

    private TimeSpan? PausedAt { get; init; }

    private int Tries { get; init; }

    private TimeSpan TriedAt { get; init; }

    private string Advice => Tries >= ManyTries ? ". If an NFS server has revoked its lock, restart the guest" : "";

    public bool IsPaused => PausedAt is not null;

    /// <param name="began">When the poll started; the state that it reports is no older than this.</param>
    /// <param name="ours">A disk of this pool has failed.</param>
    /// <param name="any">Any of the guest's disks has failed.</param>
    public StoragePause Observe(TimeSpan began, TimeSpan now, string runStatus, bool ours, bool any) => runStatus switch
    {
        "running" => this with { RanAt = began, PausedAt = null, Tries = began - TriedAt >= Settled ? 0 : Tries },
        // A volume that this host has lost is not counted as this pool's, but the guest's pause continues.
        "io-error" when ours || any && IsPaused => this with { PausedAt = PausedAt ?? now },
        _ => this with { PausedAt = null },
    };

    /// <summary>Restarts the timing of the pause, because the guest was resumed or the monitor connection was lost.</summary>
    public StoragePause Interrupted() => this with { PausedAt = null };

    /// <summary>Restarts the kill timeout, because the storage works and the guest may merely be waiting for space.</summary>
    public StoragePause Spared(TimeSpan now) => this with { RanAt = now, PausedAt = now };

    /// <param name="sent">The time just before the resume command was sent; the guest ran after it.</param>
    public StoragePause Continued(TimeSpan sent) => this with { RanAt = sent, PausedAt = null, Tries = Tries + 1, TriedAt = sent };

    public PauseDecision Decide(TimeSpan now)
    {
        if (PausedAt is not { } paused)
            return new PauseDecision.Nothing();
        if (Policy.Behavior is ResumeBehavior.LeavePaused)
            return new PauseDecision.Hold("its policy leaves it paused; repair its storage, then resume it");
        if (Policy.Behavior is ResumeBehavior.Kill)
        {
            if (now - paused >= Policy.KillAfter)
                return new PauseDecision.Kill(now - paused);
            if (RanAt is not { } ran || now - ran >= Policy.KillAfter)
                return new PauseDecision.Hold($"it may have been paused for {Policy.KillAfter.TotalSeconds:0} s and restarted on another "
                    + $"host; its kill timeout expires in {(paused + Policy.KillAfter - now).TotalSeconds:0} s");
        }
        return Tries > 0 && now - TriedAt < TryAgain.After(Tries)
            ? new PauseDecision.Hold($"it was resumed {Tries} times and paused again each time; "
                + $"the next attempt is within {TryAgain.After(Tries).TotalSeconds:0} s{Advice}")
            : new PauseDecision.Try();
    }
}

namespace OvirtSpm.Leases;

/// <summary>Resets this machine if the node does not confirm in time that it still holds its lease.</summary>
/// <remarks>
/// R21: the watchdog is armed only while the node holds the SPM lease or an exclusive volume's lease, or has a write in flight under one.
/// Other hosts take over 8 T + W after they saw our last renewal, and we may write until 8 T, so the reset must come within W of the
/// deadline. All members are thread-safe and do not throw.
/// </remarks>
public interface IWatchdog
{
    /// <summary>Nothing resets this machine: a write already queued when it hangs may land after another host took over.</summary>
    bool IsUnsafe { get; }

    /// <summary>The display name.</summary>
    string Name { get; }

    bool IsArmed { get; }

    /// <summary>A warning if a reset can no longer be prevented.</summary>
    string? PendingReset => null;

    /// <summary>A warning if the reset may come later than W, which this node cannot change.</summary>
    string? LateReset => null;

    /// <summary>
    /// Disarms what the node's previous process left armed. Called once, after all writes of that process have completed.
    /// </summary>
    /// <returns>Why the watchdog cannot be used with this timing, or null if it can.</returns>
    string? Prepare(LeaseTiming timing);

    /// <summary>
    /// Arms the watchdog to reset the machine within W after <paramref name="expiresAt"/>, unless it is fed again or disarmed.
    /// </summary>
    /// <param name="expiresAt">Time since boot on the boot clock.</param>
    /// <returns>Why the watchdog could not be armed, or null on success.</returns>
    string? Feed(TimeSpan expiresAt);

    /// <summary>Cancels the reset. Call it only when no write can still reach the storage under the lease.</summary>
    void Disarm();
}

namespace OvirtSpm.Monitor.Guests;

/// <summary>oVirt's resume behavior of a VM: what happens to a guest that QEMU has paused on a storage error.</summary>
public enum ResumeBehavior
{
    /// <summary>The guest is resumed when the storage recovers.</summary>
    AutoResume,

    /// <summary>The guest stays paused until an operator resumes it.</summary>
    LeavePaused,

    /// <summary>
    /// The guest is resumed if the storage recovers in time. Otherwise it is killed, as it may have been restarted elsewhere.
    /// </summary>
    Kill,
}

/// <param name="KillAfter">For <see cref="ResumeBehavior.Kill"/>: how long the guest may be paused and still be resumed.</param>
public sealed record PausePolicy(ResumeBehavior Behavior, TimeSpan KillAfter)
{
    /// <summary>oVirt's default for a VM without a lease. The timeout is also oVirt's: eight times sanlock's default I/O timeout.</summary>
    public static readonly PausePolicy Default = new(ResumeBehavior.AutoResume, TimeSpan.FromSeconds(80));
}

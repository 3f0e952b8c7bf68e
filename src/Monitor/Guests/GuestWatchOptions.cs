using OvirtSpm.Monitor.Qmp;

namespace OvirtSpm.Monitor.Guests;

/// <summary>The timeouts, intervals and limits of a <see cref="GuestWatch"/>.</summary>
public sealed record GuestWatchOptions
{
    public static readonly GuestWatchOptions Default = new();

    public QmpLimits Limits { get; init; } = QmpLimits.Default;

    /// <summary>The poll interval while all thresholds are set. Polling finds new disks and makes up for lost events.</summary>
    public TimeSpan PollInterval { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The poll interval while a disk lacks its threshold, the guest is paused for space or on an error, or its policy is kill.
    /// </summary>
    public TimeSpan UnarmedPollInterval { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>An extend request without a reply within this time is treated as refused, and retried.</summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Storage that does not answer a probe within this time is treated as broken. The next poll probes it again.</summary>
    public TimeSpan ProbeTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The initial policy; <see cref="GuestWatch.Use"/> changes it.</summary>
    public PausePolicy Pauses { get; init; } = PausePolicy.Default;

    public BackOff Retry { get; init; } = new(TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(5));

    public BackOff Reconnect { get; init; } = new(TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(5));

    /// <summary>
    /// How far beyond the next target size a write may end before the image is considered corrupt. Requests in flight can legitimately
    /// overshoot: QEMU's NBD client keeps up to 16, of at most 32 MiB each.
    /// </summary>
    public long ImplausibleBytes { get; init; } = 1L << 30;
}

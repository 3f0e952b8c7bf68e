namespace OvirtSpm.Linux;

/// <summary>A clock that keeps counting while the machine is suspended.</summary>
/// <remarks>
/// Timestamps are nanoseconds of CLOCK_BOOTTIME. .NET uses CLOCK_MONOTONIC, which stops during suspend, so a host that slept for an hour
/// would consider its lease valid. Timers may still fire late after a suspend; the fence must use the timestamp.
/// </remarks>
public sealed class BootTimeProvider : TimeProvider
{
    public static BootTimeProvider Instance { get; } = new();

    public override long TimestampFrequency => 1_000_000_000;

    public override long GetTimestamp() => Read(Libc.CLOCK_BOOTTIME);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        SynchronizationContext.Current is RenewalThread thread
            ? thread.CreateTimer(callback, state, dueTime, period)
            : base.CreateTimer(callback, state, dueTime, period);

    /// <summary>CLOCK_MONOTONIC, for times passed to other daemons. It stops during suspend, so never use it for a deadline.</summary>
    public static TimeSpan Monotonic() => TimeSpan.FromTicks(Read(Libc.CLOCK_MONOTONIC) / 100);

    static unsafe long Read(int clock)
    {
        TimeSpec now;
        if (Libc.clock_gettime(clock, &now) != 0)
        {
            throw new PlatformNotSupportedException(
                "This kernel has no CLOCK_BOOTTIME, so a lease cannot be held safely. Linux 2.6.39 or newer is required.");
        }

        return now.Seconds * 1_000_000_000 + now.Nanoseconds;
    }
}

namespace OvirtSpm.Leases;

/// <summary>The boot clock as time since boot, and as the whole seconds that go on disk.</summary>
internal readonly struct LeaseClock(TimeProvider bootClock)
{
    public TimeSpan Now => bootClock.GetElapsedTime(0);

    /// <summary>
    /// Converts a time to an on-disk timestamp. The result is never 0, which means free, and never below <paramref name="atLeast"/>,
    /// because a timestamp must not go back within a generation.
    /// </summary>
    public static ulong OnDisk(TimeSpan now, ulong atLeast) => Math.Max(Math.Max(1, atLeast), (ulong)Math.Max(0, now.Ticks / TimeSpan.TicksPerSecond));

    /// <summary>
    /// Rounds the delay up, because timers truncate to whole milliseconds. It can still complete a few milliseconds early: the runtime's
    /// timers use a clock that the kernel advances only every 4 ms.
    /// </summary>
    public Task WaitAsync(TimeSpan time, CancellationToken stop) =>
        time > TimeSpan.Zero ? Task.Delay(TimeSpan.FromMilliseconds(Math.Ceiling(time.TotalMilliseconds) + 1), bootClock, stop) : Task.CompletedTask;
}

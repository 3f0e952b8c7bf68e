namespace OvirtSpm.Leases;

/// <summary>Every duration of the lease protocol, derived from one I/O timeout T and the watchdog timeout W.</summary>
/// <remarks>
/// The holder counts 8 T from <em>before</em> its last successful renewal was issued. An observer counts 8 T + W from the moment it
/// <em>saw</em> the renewal, which is later; so when an observer takes over, the holder's deadline passed at least W ago, and within
/// that W its watchdog has reset the machine, which is what ends a write that hangs in the kernel.
/// 8 T is one renewal interval of 2 T and three failed renewals of 2 T each (read T, write T).
/// Source: sanlock 3.8.5, timeouts.h (its arithmetic), takeover measured at 8 T + W + 1 to 10 T + W + 2.5 s.
/// </remarks>
public sealed record LeaseTiming
{
    /// <summary>The maximum drift between two clocks: each is slewed by at most 500 ppm.</summary>
    private const int ClockRatePartsPerMillion = 1000;

    /// <param name="IoTimeout">T: whole seconds, 1 to 255.</param>
    /// <param name="WatchdogTimeout">W: whole seconds, 0 to 3600. Zero means that nothing resets a machine whose writes hang.</param>
    /// <exception cref="ArgumentOutOfRangeException">A timeout is out of range or not a whole number of seconds.</exception>
    public LeaseTiming(TimeSpan IoTimeout, TimeSpan WatchdogTimeout)
    {
        if (IoTimeout.Ticks % TimeSpan.TicksPerSecond != 0 || IoTimeout < TimeSpan.FromSeconds(1) || IoTimeout > TimeSpan.FromSeconds(255))
        {
            throw new ArgumentOutOfRangeException(nameof(IoTimeout), IoTimeout,
                "the io timeout must be 1 to 255 whole seconds; 10 is typical");
        }

        if (WatchdogTimeout.Ticks % TimeSpan.TicksPerSecond != 0 || WatchdogTimeout < TimeSpan.Zero || WatchdogTimeout > TimeSpan.FromHours(1))
        {
            throw new ArgumentOutOfRangeException(nameof(WatchdogTimeout), WatchdogTimeout,
                "the watchdog timeout must be 0 to 3600 whole seconds; 60 is typical, 0 means no watchdog");
        }

        this.IoTimeout = IoTimeout;
        this.WatchdogTimeout = WatchdogTimeout;
    }

    /// <summary>R19: the watchdog timeout assumed for a host without a host record. This is sanlock's constant.</summary>
    public static TimeSpan UnknownHostWatchdog { get; } = TimeSpan.FromSeconds(60);

    public static TimeSpan RenewalPause { get; } = TimeSpan.FromSeconds(0.5);

    /// <summary>T: how long one I/O may take before it counts as failed.</summary>
    public TimeSpan IoTimeout { get; }

    /// <summary>W: a machine whose deadline passed is reset within this time.</summary>
    public TimeSpan WatchdogTimeout { get; }

    /// <summary>2 T from one renewal to the next; <see cref="RenewalPause"/> comes on top.</summary>
    public TimeSpan RenewalInterval => 2 * IoTimeout;

    /// <summary>4 T + 2 s: a host without a renewal for this long is late. An observer may see each one an interval later.</summary>
    public static TimeSpan LateAfter(TimeSpan ioTimeout) => (4 * ioTimeout) + TimeSpan.FromSeconds(2);

    /// <summary>8 T: how long a renewal permits writes, counted from before it was issued.</summary>
    public TimeSpan Expiry => ExpiryOf(IoTimeout);

    /// <summary>8 T + W: a host whose lease did not change for longer is dead.</summary>
    public TimeSpan HostDead => Expiry + WatchdogTimeout;

    /// <summary>2 T: the wait to acquire a free host id.</summary>
    public TimeSpan JoinFree => JoinFreeOf(IoTimeout);

    /// <summary>8 T + W + 2 T: the wait to acquire a host id that was left held under another name.</summary>
    public TimeSpan JoinHeld => HostDead + JoinFree;

    /// <summary>L1: 10 T + W + 2.5 s, the longest time from a crash of the holder to the next grant, ballot I/O not counted.</summary>
    public TimeSpan FailoverBound => HostDead + RenewalInterval + TimeSpan.FromSeconds(2.5);

    /// <summary>6 T + W − 0.5 s: the shortest time from a crash of the holder to the next grant.</summary>
    public TimeSpan FailoverAtBest => HostDead - RenewalInterval - RenewalPause;

    /// <summary>T for a new domain on NFS. A host is then dead at about the time at which the server revokes its locks.</summary>
    public static int IoSecondsForNfs(int leaseSeconds) => Math.Clamp(leaseSeconds / 10, 2, 10);

    public static TimeSpan ExpiryOf(TimeSpan ioTimeout) => 8 * ioTimeout;

    public static TimeSpan JoinFreeOf(TimeSpan ioTimeout) => 2 * ioTimeout;

    /// <summary>R30: 3 T + 0.5 s, within which a live clone has renewed, even if the renewal took T.</summary>
    public static TimeSpan CloneWatchTime(TimeSpan ioTimeout) => (3 * ioTimeout) + RenewalPause;

    /// <summary>R58: T + 1.5 s, within which a host that beats has renewed, even if the renewal took T.</summary>
    public static TimeSpan BeatWatchTime(TimeSpan ioTimeout) => ioTimeout + TimeSpan.FromSeconds(1) + RenewalPause;

    /// <summary>R33: for how long after the timestamp of a renewal no rival can have taken that host id.</summary>
    /// <remarks>
    /// A clone waits for <see cref="CloneWatchTime"/>. Any other rival waits 8 T + W, but perhaps from the renewal before: the one on
    /// disk may have been issued just before the deadline, and have landed after the rival's last read. Only W is certain then.
    /// </remarks>
    public TimeSpan RestartWindow(TimeSpan ioTimeoutOnDisk)
    {
        var window = new[] { CloneWatchTime(ioTimeoutOnDisk), WatchdogTimeout, UnknownHostWatchdog }.Min();
        return window - window * ClockRatePartsPerMillion / 1_000_000;
    }

    /// <summary>How long another host's lease must stay unchanged, on our clock, before it is dead.</summary>
    /// <param name="itsIoTimeout">The I/O timeout in that host's sector; zero if it has none.</param>
    /// <param name="itsWatchdog">The watchdog timeout in that host's record; null if it has no record.</param>
    /// <remarks>
    /// R19: uses the larger of our and that host's timeouts, with W at least 60 s for a host without a record. Another 0.1 % is added
    /// because our clock may run faster than the holder's, and with W = 0 nothing else separates its deadline from our takeover.
    /// </remarks>
    public TimeSpan DeadAfter(TimeSpan itsIoTimeout, TimeSpan? itsWatchdog)
    {
        var watchdog = itsWatchdog ?? UnknownHostWatchdog;
        var wait = ExpiryOf(itsIoTimeout > IoTimeout ? itsIoTimeout : IoTimeout) + (watchdog > WatchdogTimeout ? watchdog : WatchdogTimeout);
        return wait + wait * ClockRatePartsPerMillion / 1_000_000;
    }

    /// <summary>Formats the durations and their formulas for display, one per line.</summary>
    public string Explain() => $"""
        io timeout T          {Seconds(IoTimeout)}
        watchdog timeout W    {Seconds(WatchdogTimeout)}{(WatchdogTimeout == TimeSpan.Zero ? "  (none: a write stuck in the kernel of a dead leader may land late)" : "")}
        renewal               every 2T + 0.5 = {Seconds(RenewalInterval + RenewalPause)}
        may write until       8T = {Seconds(Expiry)} after the last successful renewal
        a host is dead after  8T + W = {Seconds(HostDead)} without a change
        join, host id free    2T = {Seconds(JoinFree)}
        join, holder is dead  8T + W + 2T = {Seconds(JoinHeld)}
        failover              6T + W - 0.5 = {Seconds(FailoverAtBest)} at best, 10T + W + 2.5 = {Seconds(FailoverBound)} at most
        """;

    private static string Seconds(TimeSpan time) => string.Create(System.Globalization.CultureInfo.InvariantCulture, $"{time.TotalSeconds:0.#} s");
}

namespace OvirtSpm.Node.LeaseService;

/// <summary>Decides from a lease's remaining time when to stop the command that runs under it. All times derive from T.</summary>
/// <remarks>
/// Counted from the last renewal:
/// <list type="bullet">
/// <item>5 T (margin 3 T): two renewals have failed; the command gets SIGTERM.</item>
/// <item>7 T (margin T): the command gets SIGKILL.</item>
/// <item>7.5 T (margin T/2): the kernel kills this process, even if it is stopped, and the command dies with it.</item>
/// <item>8 T (margin 0): the lease expires.</item>
/// </list>
/// </remarks>
static class HoldPlan
{
    public static TimeSpan TerminateAt(TimeSpan ioTimeout) => 3 * ioTimeout;

    public static TimeSpan KillAt(TimeSpan ioTimeout) => ioTimeout;

    public static TimeSpan KillSelfAt(TimeSpan ioTimeout) => ioTimeout / 2;

    /// <summary>The longest time from SIGTERM to SIGKILL. It applies even if the lease recovers in between.</summary>
    public static TimeSpan Grace(TimeSpan ioTimeout) => TerminateAt(ioTimeout) - KillAt(ioTimeout);

    public static HoldStep Decide(TimeSpan margin, TimeSpan ioTimeout) =>
        margin <= KillAt(ioTimeout) ? HoldStep.Kill : margin <= TerminateAt(ioTimeout) ? HoldStep.Terminate : HoldStep.Continue;

    /// <summary>The delay until the next check: the time until the next step is due, clamped to between 10 and 500 ms.</summary>
    public static TimeSpan NextCheck(TimeSpan margin, TimeSpan ioTimeout)
    {
        var due = Decide(margin, ioTimeout) == HoldStep.Continue ? TerminateAt(ioTimeout) : KillAt(ioTimeout);
        var wait = margin - due;
        return wait > MaxDelay ? MaxDelay : wait < MinDelay ? MinDelay : wait;
    }

    static readonly TimeSpan MaxDelay = TimeSpan.FromMilliseconds(500), MinDelay = TimeSpan.FromMilliseconds(10);
}

enum HoldStep
{
    Continue,
    Terminate,
    Kill,
}

using System.Runtime.CompilerServices;

namespace OvirtSpm.Coordination;

/// <summary>Ends the pauses of polling loops on common ticks, one after another on one thread, so that an idle node rarely wakes.</summary>
/// <remarks>A step that blocks this thread delays the other loops until the next tick, when another thread continues with them.</remarks>
sealed class Ticker
{
    static readonly TimeSpan Tick = TimeSpan.FromSeconds(1), HalfTick = Tick / 2;

    /// <summary>The runtime's timers may fire this much too early.</summary>
    static readonly TimeSpan Early = TimeSpan.FromMilliseconds(20);

    static readonly ConditionalWeakTable<TimeProvider, Ticker> Tickers = [];

    readonly Lock gate = new();
    readonly List<Waiter> waiters = [];
    readonly TimeProvider clock;
    readonly ITimer timer;

    /// <summary>Ticks count from a clock's first pause, so the nodes of one machine do not all wake up together.</summary>
    readonly long origin;
    TimeSpan? armedFor;

    Ticker(TimeProvider clock)
    {
        (this.clock, origin) = (clock, clock.GetTimestamp());
        timer = clock.CreateTimer(static ticker => ((Ticker)ticker!).Fire(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    TimeSpan Now => clock.GetElapsedTime(origin);

    /// <summary>Like <see cref="Pause.ForAsync"/>, for a polling loop, and never for a wait of a protocol.</summary>
    /// <param name="time">If it is half a second, or whole seconds, the pause ends at the nearest tick.</param>
    public static Task PauseAsync(TimeSpan time, TimeProvider clock, CancellationToken stop)
    {
        var isRound = time == HalfTick || (time > TimeSpan.Zero && time.Ticks % Tick.Ticks == 0);
        return isRound && !stop.IsCancellationRequested
            ? Tickers.GetValue(clock, static first => new Ticker(first)).Add(time, stop)
            : Pause.ForAsync(time, clock, stop);
    }

    Task Add(TimeSpan time, CancellationToken stop)
    {
        var waiter = new Waiter(time);
        lock (gate)
        {
            waiter.DueAt = Round(Now + time, time == HalfTick ? HalfTick : Tick);
            waiters.Add(waiter);
            waiter.Stopping = stop.UnsafeRegister(_ => MakeDue(waiter), null);
            Arm(waiter.DueAt);
        }
        return waiter.Task;
    }

    static TimeSpan Round(TimeSpan time, TimeSpan step) => TimeSpan.FromTicks((time + (step / 2)).Ticks / step.Ticks * step.Ticks);

    void MakeDue(Waiter waiter)
    {
        lock (gate)
        {
            waiter.DueAt = Now;
            Arm(waiter.DueAt);
        }
    }

    void Arm(TimeSpan dueAt)
    {
        if (armedFor is null || dueAt < armedFor)
        {
            armedFor = dueAt;
            timer.Change(TimeSpan.FromTicks(Math.Max(0, (dueAt - Now).Ticks)), Timeout.InfiniteTimeSpan);
        }
    }

    void Fire()
    {
        lock (gate)
        {
            armedFor = null;
        }
        while (TakeDue() is { } waiter)
        {
            waiter.Stopping.Unregister();
            waiter.SetResult();
        }
    }

    /// <summary>The loops with the shortest pauses come first, because their steps are quick and urgent.</summary>
    Waiter? TakeDue()
    {
        lock (gate)
        {
            var (limit, next) = (Now + Early, TimeSpan.MaxValue);
            Waiter? first = null;
            foreach (var waiter in waiters)
            {
                if (waiter.DueAt > limit)
                {
                    next = waiter.DueAt < next ? waiter.DueAt : next;
                }
                else if (first is null || waiter.Length < first.Length)
                {
                    first = waiter;
                }
            }
            if (first is not null)
            {
                waiters.Remove(first);
                Arm(Round(limit + HalfTick, Tick));
            }
            if (next != TimeSpan.MaxValue)
            {
                Arm(next);
            }
            return first;
        }
    }

    sealed class Waiter(TimeSpan length) : TaskCompletionSource
    {
        public TimeSpan Length => length;

        public TimeSpan DueAt { get; set; }

        public CancellationTokenRegistration Stopping { get; set; }
    }
}

using System.Runtime.CompilerServices;

namespace OvirtSpm.Coordination;

static class Pause
{
    /// <summary>Ticks count from a clock's first pause, so the nodes of one machine do not all wake up together.</summary>
    static readonly ConditionalWeakTable<TimeProvider, StrongBox<long>> Origins = [];

    /// <summary>A delay for <see cref="Task.WhenAny(Task[])"/> that completes normally when it is cancelled.</summary>
    /// <remarks>
    /// A cancelled <see cref="Task.Delay(TimeSpan, TimeProvider, CancellationToken)"/> continues on the thread pool, even in the
    /// single-threaded simulation, which could then not be replayed from its seed. Here, cancellation makes the timer due instead, so the
    /// caller continues in a timer callback and never inside the cancellation. Every host calls this several times a second.
    /// </remarks>
    public static Task ForAsync(TimeSpan time, TimeProvider clock, CancellationToken stop) =>
        time <= TimeSpan.Zero || stop.IsCancellationRequested ? Task.CompletedTask : new Running().Begin(time, clock, stop);

    /// <summary>
    /// The pause of a polling loop, never a wait of a protocol. It ends at the nearest tick, so that an idle node's loops wake up together.
    /// </summary>
    /// <param name="time">It is rounded only if it is half a second, or whole seconds.</param>
    public static Task UntilTickAsync(TimeSpan time, TimeProvider clock, CancellationToken stop)
    {
        var tick = Math.Min(time.Ticks, TimeSpan.TicksPerSecond);
        if (tick is TimeSpan.TicksPerSecond or TimeSpan.TicksPerSecond / 2 && time.Ticks % tick == 0)
        {
            var late = (clock.GetElapsedTime(Origins.GetValue(clock, First).Value).Ticks + (tick / 2)) % tick - (tick / 2);
            time -= TimeSpan.FromTicks(late);
        }
        return ForAsync(time, clock, stop);
    }

    static StrongBox<long> First(TimeProvider clock) => new(clock.GetTimestamp());

    sealed class Running : TaskCompletionSource
    {
        ITimer? timer;
        CancellationTokenRegistration stopping;

        public Task Begin(TimeSpan time, TimeProvider clock, CancellationToken stop)
        {
            timer = clock.CreateTimer(static pause => ((Running)pause!).End(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            timer.Change(time, Timeout.InfiniteTimeSpan);
            stopping = stop.UnsafeRegister(static pause => ((Running)pause!).timer!.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan), this);
            if (Task.IsCompleted)
            {
                // The timer may have fired on another thread before the registration was stored.
                stopping.Dispose();
            }
            return Task;
        }

        void End()
        {
            stopping.Dispose();
            timer!.Dispose();
            TrySetResult();
        }
    }
}

namespace OvirtSpm.Coordination;

static class Pause
{
    /// <summary>A delay for <see cref="Task.WhenAny(Task[])"/> that completes normally when it is cancelled.</summary>
    /// <remarks>
    /// A cancelled <see cref="Task.Delay(TimeSpan, TimeProvider, CancellationToken)"/> continues on the thread pool, even in the
    /// single-threaded simulation, which could then not be replayed from its seed. Here, cancellation makes the timer due instead, so the
    /// caller continues in a timer callback and never inside the cancellation.
    /// </remarks>
    public static Task ForAsync(TimeSpan time, TimeProvider clock, CancellationToken stop) =>
        time <= TimeSpan.Zero || stop.IsCancellationRequested ? Task.CompletedTask : new Running().Begin(time, clock, stop);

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

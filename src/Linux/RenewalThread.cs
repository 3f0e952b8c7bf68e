namespace OvirtSpm.Linux;

/// <summary>Runs the renewals of a host id on a thread of their own, with their continuations and their timers.</summary>
/// <remarks>
/// In the thread pool, a renewal would wait behind every queued request. A busy SPM would then be deposed, and its successor would get the
/// same requests. <see cref="BootTimeProvider"/> hands the timers that are created on this thread to <see cref="CreateTimer"/>.
/// </remarks>
public sealed class RenewalThread : SynchronizationContext
{
    readonly object gate = new();
    readonly Queue<(SendOrPostCallback Callback, object? State)> posted = [];
    readonly List<Alarm> alarms = [];
    bool hasEnded;

    RenewalThread()
    {
    }

    static TimeSpan Now => BootTimeProvider.Instance.GetElapsedTime(0);

    /// <summary>The thread ends with the work. A write that completes later continues in the thread pool.</summary>
    public static Task<T> RunAsync<T>(Func<Task<T>> work) =>
        Task.Factory.StartNew(() => new RenewalThread().Run(work), CancellationToken.None, TaskCreationOptions.LongRunning
            | TaskCreationOptions.RunContinuationsAsynchronously, TaskScheduler.Default).Unwrap();

    public override void Post(SendOrPostCallback d, object? state)
    {
        lock (gate)
        {
            if (hasEnded)
            {
                base.Post(d, state);
                return;
            }
            posted.Enqueue((d, state));
            System.Threading.Monitor.Pulse(gate);
        }
    }

    internal ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var alarm = new Alarm(this, _ => callback(state));
        alarm.Change(dueTime, period);
        return alarm;
    }

    Task<T> Run<T>(Func<Task<T>> work)
    {
        Thread.CurrentThread.Name = "renewals";
        SetSynchronizationContext(this);
        var running = work();
        while (!running.IsCompleted)
        {
            var (callback, state) = WaitForNext();
            callback(state);
        }
        lock (gate)
        {
            hasEnded = true;
            while (posted.TryDequeue(out var left))
            {
                base.Post(left.Callback, left.State);
            }
        }
        return running;
    }

    /// <summary>Completed I/O comes before a timer, so that a stalled process does not mistake it for a timeout.</summary>
    (SendOrPostCallback Callback, object? State) WaitForNext()
    {
        lock (gate)
        {
            while (posted.Count == 0)
            {
                if (alarms.MinBy(alarm => alarm.DueAt) is not { } first)
                {
                    System.Threading.Monitor.Wait(gate);
                }
                else if ((first.DueAt - Now).TotalMilliseconds is > 0 and var left)
                {
                    System.Threading.Monitor.Wait(gate, (int)Math.Ceiling(left));
                }
                else
                {
                    alarms.Remove(first);
                    return (first.Callback, null);
                }
            }
            return posted.Dequeue();
        }
    }

    sealed class Alarm(RenewalThread thread, SendOrPostCallback callback) : ITimer
    {
        public SendOrPostCallback Callback => callback;

        public TimeSpan DueAt { get; private set; }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            ArgumentOutOfRangeException.ThrowIfGreaterThan(period, TimeSpan.Zero);
            lock (thread.gate)
            {
                thread.alarms.Remove(this);
                if (dueTime != Timeout.InfiniteTimeSpan)
                {
                    DueAt = Now + dueTime;
                    thread.alarms.Add(this);
                    System.Threading.Monitor.Pulse(thread.gate);
                }
            }
            return true;
        }

        public void Dispose() => Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }
    }
}

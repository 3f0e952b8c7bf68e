namespace OvirtSpm.Guests.Attachments;

/// <summary>Ends the pause of one loop early. A call of <see cref="Set"/> during the loop's step ends the next pause.</summary>
sealed class Wakeup(TimeProvider clock)
{
    readonly Lock gate = new();
    ITimer? timer;
    bool isSet = true;

    /// <summary>The loop continues in a timer's callback, so the caller may hold a lock.</summary>
    public void Set()
    {
        lock (gate)
        {
            isSet = true;
            timer?.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>The first wait ends at once.</summary>
    /// <exception cref="OperationCanceledException">The loop was stopped.</exception>
    public async Task WaitAsync(TimeSpan longest, CancellationToken stop)
    {
        var ended = new TaskCompletionSource();
        using var own = clock.CreateTimer(_ => ended.TrySetResult(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        lock (gate)
        {
            timer = own;
            own.Change(isSet ? TimeSpan.Zero : longest, Timeout.InfiniteTimeSpan);
        }
        using (stop.Register(Set))
        {
            await ended.Task;
        }
        lock (gate)
        {
            (timer, isSet) = (null, false);
        }
        stop.ThrowIfCancellationRequested();
    }
}

namespace OvirtSpm.Node.Roles;

/// <summary>R26: makes a host end its term before it suspends, and start none until it has resumed.</summary>
/// <remarks>The role loop enters the gate before it acquires the lease, so a suspend also waits for a term that is just starting.</remarks>
sealed class SleepGate
{
    readonly Lock guard = new();
    TaskCompletionSource? term;
    bool closed;

    /// <summary>Wakes the role loop immediately, because a suspend can be delayed by only a few seconds.</summary>
    public Action Closing { get; set; } = () => { };

    public bool IsClosed
    {
        get
        {
            lock (guard)
            {
                return closed;
            }
        }
    }

    /// <returns>False if the host is suspending and must not acquire the lease.</returns>
    public bool TryEnter()
    {
        lock (guard)
        {
            if (!closed)
            {
                term = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            }
            return !closed;
        }
    }

    /// <summary>Call when the lease was not acquired, or after the term's writes have completed and the lease is released.</summary>
    public void Leave()
    {
        lock (guard)
        {
            term?.TrySetResult();
            term = null;
        }
    }

    /// <returns>A task that completes when the current term, if any, has ended.</returns>
    public Task CloseAsync()
    {
        Task ended;
        lock (guard)
        {
            closed = true;
            ended = term?.Task ?? Task.CompletedTask;
        }
        Closing();
        return ended;
    }

    public void Open()
    {
        lock (guard)
        {
            closed = false;
        }
    }
}

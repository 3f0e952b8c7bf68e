namespace OvirtSpm.DataPath;

/// <summary>Counts the writes in flight on the devices. After <see cref="Close"/>, no further write can start.</summary>
internal sealed class IssuedWrites
{
    readonly Lock guard = new();
    // Completed outside the lock, because continuations run inline: the simulation could not replay a switch to another thread.
    readonly TaskCompletionSource drained = new();
    int count;
    bool closed;

    public int Count
    {
        get
        {
            lock (guard)
            {
                return count;
            }
        }
    }

    public bool TryBegin()
    {
        lock (guard)
        {
            count += closed ? 0 : 1;
            return !closed;
        }
    }

    public void End()
    {
        bool last;
        lock (guard)
        {
            last = --count == 0 && closed;
        }

        if (last)
        {
            drained.TrySetResult();
        }
    }

    /// <returns>A task that completes when no write is in flight.</returns>
    public Task Close()
    {
        bool none;
        lock (guard)
        {
            closed = true;
            none = count == 0;
        }

        if (none)
        {
            drained.TrySetResult();
        }

        return drained.Task;
    }
}

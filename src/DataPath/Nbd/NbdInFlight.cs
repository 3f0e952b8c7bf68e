namespace OvirtSpm.DataPath.Nbd;

/// <summary>Limits the number and total size of one connection's requests in flight.</summary>
internal sealed class NbdInFlight(int requestsMax, long bytesMax, NbdBudget budget)
{
    readonly Lock guard = new();
    readonly TaskCompletionSource drained = new(TaskCreationOptions.RunContinuationsAsynchronously);
    TaskCompletionSource? room;
    int requests;
    long bytes;
    bool closed;

    /// <summary>Completes when the connection is closed and the last request has ended.</summary>
    public Task Drained => drained.Task;

    /// <summary>Admits a request, waiting until it fits within the limits. Only the connection's reader calls this.</summary>
    /// <returns>False if the connection is closed; the request must not be started.</returns>
    public ValueTask<bool> TryEnterAsync(long lengthBytes)
    {
        Task wait;
        lock (guard)
        {
            if (closed)
            {
                return new(false);
            }

            if (requests < requestsMax && (bytes + lengthBytes <= bytesMax || bytes == 0) && budget.TryChange(bytes, bytes + lengthBytes))
            {
                requests++;
                bytes += lengthBytes;
                return new(true);
            }

            room = new(TaskCreationOptions.RunContinuationsAsynchronously);
            wait = room.Task;
        }

        return TryAgainAsync(wait, lengthBytes);
    }

    public void Leave(long lengthBytes)
    {
        lock (guard)
        {
            requests--;
            budget.TryChange(bytes, bytes - lengthBytes);
            bytes -= lengthBytes;
            room?.TrySetResult();
            if (requests == 0 && closed)
            {
                drained.TrySetResult();
            }
        }
    }

    public void Close()
    {
        lock (guard)
        {
            closed = true;
            room?.TrySetResult();
            if (requests == 0)
            {
                drained.TrySetResult();
            }
        }
    }

    async ValueTask<bool> TryAgainAsync(Task wait, long lengthBytes)
    {
        await wait;
        return await TryEnterAsync(lengthBytes);
    }
}

namespace OvirtSpm.Linux.Rings;

/// <summary>Limits the I/O that all rings have in flight on one device, and thus how much guest I/O can delay a lease renewal.</summary>
/// <remarks>
/// Requests are admitted in order, so that small ones do not starve a large one. A request above the byte limit runs alone.
/// </remarks>
sealed class InFlightLimiter(int requestsMax, long bytesMax)
{
    readonly Lock guard = new();
    readonly Queue<(long LengthBytes, TaskCompletionSource Given)> waiting = [];
    int requests;
    long bytes;

    /// <returns>
    /// A task that completes when the request is admitted. After a wait, it completes on the thread that freed the capacity.
    /// </returns>
    public Task AcquireAsync(long lengthBytes)
    {
        lock (guard)
        {
            if (waiting.Count == 0 && TryTake(lengthBytes))
            {
                return Task.CompletedTask;
            }
            var given = new TaskCompletionSource();
            waiting.Enqueue((lengthBytes, given));
            return given.Task;
        }
    }

    public void Release(long lengthBytes)
    {
        lock (guard)
        {
            requests--;
            bytes -= lengthBytes;
            if (waiting.Count == 0)
            {
                return;
            }
        }
        while (Next() is { } given)
        {
            given.SetResult();
        }
    }

    TaskCompletionSource? Next()
    {
        lock (guard)
        {
            return waiting.TryPeek(out var first) && TryTake(first.LengthBytes) ? waiting.Dequeue().Given : null;
        }
    }

    bool TryTake(long lengthBytes)
    {
        if (requests == requestsMax || (bytes > 0 && bytes + lengthBytes > bytesMax))
        {
            return false;
        }
        requests++;
        bytes += lengthBytes;
        return true;
    }
}

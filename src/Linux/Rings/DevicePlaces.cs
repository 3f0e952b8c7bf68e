namespace OvirtSpm.Linux.Rings;

/// <summary>Bounds what all rings together have in one device: a lease renewal waits behind that much, however many guests write.</summary>
/// <remarks>First come, first served, so that small requests do not starve a large one. One that is larger than the bound is in the device alone.</remarks>
sealed class DevicePlaces(int requestsMax, long bytesMax)
{
    readonly Lock guard = new();
    readonly Queue<(long LengthBytes, TaskCompletionSource Given)> waiting = [];
    int requests;
    long bytes;

    /// <returns>Completes, on the thread that gives a place back, when the request has one.</returns>
    public Task TakeAsync(long lengthBytes)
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

    public void GiveBack(long lengthBytes)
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

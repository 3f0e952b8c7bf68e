namespace OvirtSpm.VolumeOps.Copies;

/// <summary>Limits what a copy has in flight on a device, because a guest's request waits behind all of it.</summary>
sealed class RequestLimit
{
    public const int BudgetBytes = 2 << 20;

    const int LongestBytes = BudgetBytes / 2;

    /// <summary>Six small requests use up the budget, which leaves some of a lane's threads to the guests.</summary>
    const int LeastCostBytes = BudgetBytes / 6;

    readonly Queue<(int CostBytes, TaskCompletionSource Turn)> waiting = [];
    int usedBytes;

    /// <summary>Splits a transfer into requests, and starts them in order. Even after a failure, it waits for all of them.</summary>
    /// <param name="request">Receives the offset and length of its part.</param>
    public Task RunAsync(int lengthBytes, Func<int, int, ValueTask> request)
    {
        List<Task> parts = [];
        for (var at = 0; at < lengthBytes; at += LongestBytes)
        {
            var (start, length) = (at, Math.Min(LongestBytes, lengthBytes - at));
            parts.Add(RunOneAsync(length, () => request(start, length)));
        }
        return Task.WhenAll(parts);
    }

    public async Task RunOneAsync(long lengthBytes, Func<ValueTask> request)
    {
        var cost = (int)Math.Clamp(lengthBytes, LeastCostBytes, BudgetBytes);
        await EnterAsync(cost);
        try
        {
            await request();
        }
        finally
        {
            Leave(cost);
        }
    }

    Task EnterAsync(int costBytes)
    {
        lock (waiting)
        {
            if (waiting.Count == 0 && usedBytes + costBytes <= BudgetBytes)
            {
                usedBytes += costBytes;
                return Task.CompletedTask;
            }
            var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            waiting.Enqueue((costBytes, turn));
            return turn.Task;
        }
    }

    void Leave(int costBytes)
    {
        lock (waiting)
        {
            usedBytes -= costBytes;
            while (waiting.TryPeek(out var next) && usedBytes + next.CostBytes <= BudgetBytes)
            {
                usedBytes += next.CostBytes;
                waiting.Dequeue().Turn.SetResult();
            }
        }
    }
}

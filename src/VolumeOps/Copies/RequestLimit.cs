namespace OvirtSpm.VolumeOps.Copies;

/// <summary>Limits the requests that a copy has in flight, so that a guest's request never queues behind a fragmented disk's.</summary>
sealed class RequestLimit
{
    const int MaxInFlight = 6;

    readonly Queue<TaskCompletionSource> waiting = [];
    int inFlight;

    public async Task RunAsync(Func<ValueTask> request)
    {
        await EnterAsync();
        try
        {
            await request();
        }
        finally
        {
            Leave();
        }
    }

    Task EnterAsync()
    {
        lock (waiting)
        {
            if (++inFlight <= MaxInFlight)
            {
                return Task.CompletedTask;
            }
            var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            waiting.Enqueue(turn);
            return turn.Task;
        }
    }

    void Leave()
    {
        lock (waiting)
        {
            inFlight--;
            if (waiting.TryDequeue(out var next))
            {
                next.SetResult();
            }
        }
    }
}

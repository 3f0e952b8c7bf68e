namespace OvirtSpm.Storage.Local.Templates;

/// <summary>A fetch that several callers share. It starts with the first caller, and is canceled when the last stops waiting.</summary>
sealed class SharedFetch(Func<IProgress<double>, CancellationToken, Task<StoredVolume>> copy) : IProgress<double>
{
    readonly Lock gate = new();
    readonly List<IProgress<double>> waiting = [];
    readonly CancellationTokenSource stop = new();
    Task<StoredVolume>? running;
    double done;
    bool isGivenUp;

    public bool HasEnded
    {
        get
        {
            lock (gate)
            {
                return isGivenUp || running is { IsCompleted: true };
            }
        }
    }

    /// <returns>Null if the fetch has been abandoned and cannot be joined.</returns>
    public async Task<StoredVolume?> JoinAsync(IProgress<double> progress, CancellationToken ended)
    {
        Task<StoredVolume> mine;
        lock (gate)
        {
            if (isGivenUp)
            {
                return null;
            }
            waiting.Add(progress);
            progress.Report(done);
            mine = running ??= RunAsync();
        }
        try
        {
            return await mine.WaitAsync(ended);
        }
        finally
        {
            await LeaveAsync(progress, mine);
        }
    }

    public void Report(double value)
    {
        lock (gate)
        {
            done = value;
            waiting.ForEach(one => one.Report(value));
        }
    }

    async Task<StoredVolume> RunAsync()
    {
        await Task.Yield(); // continue outside the lock that the first caller holds
        return await copy(this, stop.Token);
    }

    /// <summary>The last caller to leave cancels the fetch, and waits until the partial copy has been removed.</summary>
    async Task LeaveAsync(IProgress<double> progress, Task<StoredVolume> copying)
    {
        lock (gate)
        {
            waiting.Remove(progress);
            if (waiting.Count > 0 || copying.IsCompleted)
            {
                return;
            }
            isGivenUp = true;
        }
        stop.Cancel();
        await copying.ContinueWith(_ => { }, TaskContinuationOptions.ExecuteSynchronously);
    }
}

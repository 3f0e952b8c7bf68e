namespace OvirtSpm.Storage.Files.Kernel;

/// <summary>Dedicated threads for blocking file system calls, so that an unresponsive server cannot exhaust the .NET thread pool.</summary>
internal sealed class ShareThreads(string name) : IDisposable
{
    /// <summary>The maximum number of concurrent calls to the server.</summary>
    const int MaxThreads = 32;

    readonly Lock gate = new();
    readonly Queue<Action> queue = [];
    readonly SemaphoreSlim pending = new(0);
    int running, idle;
    bool closed;

    public Task<T> RunAsync<T>(Func<T> call)
    {
        var done = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (gate)
        {
            ObjectDisposedException.ThrowIf(closed, this);
            queue.Enqueue(() =>
            {
                try
                {
                    done.SetResult(call());
                }
                catch (Exception failed)
                {
                    done.SetException(failed);
                }
            });
            if (idle < queue.Count && running < MaxThreads)
            {
                new Thread(Work) { IsBackground = true, Name = $"{name} {running++}" }.Start();
            }
        }
        pending.Release();
        return done.Task;
    }

    /// <summary>Calls that are already queued still run.</summary>
    public void Dispose()
    {
        lock (gate)
        {
            closed = true;
        }
        pending.Release(MaxThreads);
    }

    void Work()
    {
        while (true)
        {
            lock (gate)
            {
                idle++;
            }
            pending.Wait();
            Action? call;
            lock (gate)
            {
                idle--;
                if (!queue.TryDequeue(out call))
                {
                    return; // closed and empty
                }
            }
            call();
        }
    }
}

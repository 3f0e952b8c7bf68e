namespace OvirtSpm.Storage.Files.Kernel;

/// <summary>Threads for calls that wait for a file server. One that does not answer keeps these, and no thread of the pool.</summary>
internal sealed class ShareThreads(string name) : IDisposable
{
    /// <summary>Of a directory of many files a server answers so many questions at once.</summary>
    const int Most = 16;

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
            if (idle < queue.Count && running < Most)
            {
                new Thread(Work) { IsBackground = true, Name = $"{name} {running++}" }.Start();
            }
        }
        pending.Release();
        return done.Task;
    }

    /// <summary>What was accepted is done.</summary>
    public void Dispose()
    {
        lock (gate)
        {
            closed = true;
        }
        pending.Release(Most);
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

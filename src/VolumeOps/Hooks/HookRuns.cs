namespace OvirtSpm.VolumeOps.Hooks;

/// <summary>Remembers the hook runs of recent requests, so that a retried request does not run its hooks again.</summary>
sealed class HookRuns
{
    const int Remembered = 1024;

    readonly Lock gate = new();
    readonly Dictionary<string, Entry> requests = [];
    readonly Queue<string> order = [];

    /// <param name="request">The request id (R24). A request without one is always treated as new.</param>
    public Entry Of(string? request)
    {
        if (request is null)
        {
            return new Entry();
        }
        lock (gate)
        {
            if (requests.TryGetValue(request, out var known))
            {
                return known;
            }
            order.Enqueue(request);
            while (order.Count > Remembered)
            {
                requests.Remove(order.Dequeue());
            }
            return requests[request] = new Entry();
        }
    }

    /// <summary>The hook runs of one request.</summary>
    internal sealed class Entry
    {
        readonly Lock gate = new();
        Task<HookedChange?>? before;
        Task? after;

        /// <summary>
        /// Runs the before hooks once. A veto is remembered, so that a duplicate cannot take effect after the caller saw a refusal; other
        /// failures are retried.
        /// </summary>
        public Task<HookedChange?> BeforeAsync(Func<Task<HookedChange?>> run)
        {
            lock (gate)
            {
                return before is null or { IsCanceled: true } || before.Exception?.InnerException is { } failed and not Refusal { Code: RefusalCode.Conflict }
                    ? before = LaterAsync(run) : before;
            }
        }

        public Task AfterAsync(Func<Task> run)
        {
            lock (gate)
            {
                return after ??= LaterAsync(async () =>
                {
                    await run();
                    return true;
                });
            }
        }

        /// <summary>Yields first, so that the hooks run outside the lock and the next caller finds this task.</summary>
        static async Task<T> LaterAsync<T>(Func<Task<T>> run)
        {
            await Task.Yield();
            return await run();
        }
    }
}

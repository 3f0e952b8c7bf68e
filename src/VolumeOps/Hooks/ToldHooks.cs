namespace OvirtSpm.VolumeOps.Hooks;

/// <summary>Which requests hooks were told of: each is told once, however often it is sent.</summary>
sealed class ToldHooks
{
    const int Remembered = 1024;

    readonly Lock gate = new();
    readonly Dictionary<string, Told> requests = [];
    readonly Queue<string> order = [];

    /// <param name="request">R24: its id; null for one that counts as new each time.</param>
    public Told Of(string? request)
    {
        if (request is null)
        {
            return new Told();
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
            return requests[request] = new Told();
        }
    }

    /// <summary>One request.</summary>
    internal sealed class Told
    {
        readonly Lock gate = new();
        Task<HookedChange?>? before;
        Task? after;

        /// <summary>What was refused stays refused: a message that comes twice must not take effect after its caller was told that it did not.</summary>
        public Task<HookedChange?> BeforeAsync(Func<Task<HookedChange?>> tell)
        {
            lock (gate)
            {
                return before is null or { IsCanceled: true } || before.Exception?.InnerException is { } failed and not Refusal { Code: RefusalCode.Conflict }
                    ? before = LaterAsync(tell) : before;
            }
        }

        public Task AfterAsync(Func<Task> tell)
        {
            lock (gate)
            {
                return after ??= LaterAsync(async () =>
                {
                    await tell();
                    return true;
                });
            }
        }

        /// <summary>Outside the lock: whoever asks next must find this task.</summary>
        static async Task<T> LaterAsync<T>(Func<Task<T>> tell)
        {
            await Task.Yield();
            return await tell();
        }
    }
}

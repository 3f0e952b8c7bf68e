using OvirtSpm.Node.Events;

namespace OvirtSpm.Node.Hosting;

/// <summary>Queues events for the event log. They are written directly while this host is SPM, and sent to the SPM otherwise.</summary>
/// <remarks>
/// Events stay queued while there is no SPM. Callers never wait, and the background loop runs only while the queue is not empty.
/// </remarks>
/// <param name="fence">Returns the current term's fence; null if this host is not the SPM.</param>
/// <param name="begin">Creates the log writer for a term.</param>
sealed class HistoryQueue(
    HostIdentity self, Func<PoolFence?> fence, Func<LeaderRoute> leader, IEventNotices peers, Func<PoolFence, TermHistory> begin, TimeProvider clock) : IPoolHistory
{
    public const int MaxQueued = 10_000;

    /// <summary>A batch of the longest events must fit in a node's request limit of 64 KiB.</summary>
    const int BatchSize = 10;

    const int LongestText = 500, LongestName = 100;

    static readonly TimeSpan FirstPause = TimeSpan.FromSeconds(1), LongestPause = TimeSpan.FromSeconds(10);

    readonly Lock guard = new();
    readonly Queue<PoolEvent> queue = [];
    TaskCompletionSource leading = new(TaskCreationOptions.RunContinuationsAsynchronously);
    volatile Term? term;
    bool isRunning;

    /// <summary>Called with the kind of each event of this host.</summary>
    public Action<string> OnNoted { get; init; } = _ => { };

    /// <summary>Called with the number of events that were dropped or may have been lost.</summary>
    public Action<int> OnDropped { get; init; } = _ => { };

    /// <summary>Called with the error when the log cannot be written. Consecutive identical errors are reported once.</summary>
    public Action<string> OnProblem { get; init; } = _ => { };

    /// <summary>The events that are not stored yet, oldest first.</summary>
    public IReadOnlyList<PoolEvent> Waiting
    {
        get
        {
            lock (guard)
            {
                return [.. queue];
            }
        }
    }

    public void Note(PoolEvent happened)
    {
        OnNoted(happened.Kind);
        Add([happened with { Number = null, Time = clock.GetUtcNow(), Host = self.Name, HostId = self.HostId }]);
    }

    /// <summary>Queues the events of another host.</summary>
    /// <returns>False when this host is not the SPM.</returns>
    public bool Take(EventNotice notice)
    {
        if (fence()?.MayWrite() != true)
        {
            return false;
        }
        Add([.. notice.Events.Where(one => one is { Kind: not null, Text: not null })]);
        return true;
    }

    /// <returns>Null if the request cannot be served from the cache.</returns>
    public IReadOnlyList<PoolEvent>? TryAnswer(EventsRequest asked) =>
        fence() is { } now && now.MayWrite() && term is { } known && known.Fence == now ? known.History.TryAnswer(asked) : null;

    void Add(IReadOnlyList<PoolEvent> events)
    {
        int dropped;
        lock (guard)
        {
            dropped = Math.Max(0, queue.Count + events.Count - MaxQueued);
            foreach (var happened in events.SkipLast(dropped))
            {
                queue.Enqueue(Cut(happened));
            }
            if (events.Any(one => one.Kind == EventKind.Led))
            {
                leading.TrySetResult();
            }
            if (!isRunning)
            {
                isRunning = true;
                _ = Task.Run(RunAsync).NoteDefects("writing the event log");
            }
        }
        if (dropped > 0)
        {
            OnDropped(dropped);
        }
    }

    /// <summary>Sends batches until the queue is empty.</summary>
    async Task RunAsync()
    {
        var (pause, problem) = (FirstPause, (string?)null);
        while (Next() is { } batch)
        {
            var (gone, lost, why) = await SendAsync(batch);
            lock (guard)
            {
                for (var i = 0; i < gone + lost; i++)
                {
                    queue.Dequeue();
                }
            }
            if (lost > 0)
            {
                OnDropped(lost);
            }
            if (why is not null && why != problem)
            {
                OnProblem(why);
            }
            problem = why;
            if (gone == batch.Count)
            {
                pause = FirstPause;
                continue;
            }
            // Retry immediately if this host becomes SPM.
            await Task.WhenAny(Task.Delay(pause, clock), leading.Task);
            pause = pause * 2 < LongestPause ? pause * 2 : LongestPause;
        }
    }

    List<PoolEvent>? Next()
    {
        lock (guard)
        {
            isRunning = queue.Count > 0;
            leading = new(TaskCreationOptions.RunContinuationsAsynchronously);
            return isRunning ? [.. queue.Take(BatchSize)] : null;
        }
    }

    /// <returns>The number of events delivered, the number after those with an unknown outcome (not to be resent), and any error.</returns>
    async Task<(int Gone, int Lost, string? Why)> SendAsync(List<PoolEvent> batch)
    {
        try
        {
            var now = fence();
            if (term is { } last && last.Fence != now)
            {
                last.History.End();
                term = null;
            }
            if (now is null || !now.MayWrite())
            {
                var taken = leader() is LeaderRoute.There there ? await peers.NotifyAsync(there.Url, new EventNotice(batch)) : false;
                return (taken == true ? batch.Count : 0, taken is null ? batch.Count : 0, null);
            }
            var writing = term ??= new Term(now, begin(now));
            var (written, mayBeThere, why) = await writing.History.WriteAsync(batch);
            return (written, mayBeThere ? batch.Count - written : 0, now.MayWrite() ? why?.Message : null);
        }
        catch (Exception failed)
        {
            Defects.Note(failed, "writing the event log");
            // No failure of the event log may stop the node or this loop.
            return (0, batch.Count, $"{failed.GetType().Name}: {failed.Message}");
        }
    }

    /// <summary>Truncates the text fields, so that every event fits in one block.</summary>
    static PoolEvent Cut(PoolEvent happened) => happened with
    {
        Problem = happened.Problem is { Code.Length: <= LongestName, Severity.Length: <= LongestName } mark ? mark : null,
        Number = null, Kind = Short(happened.Kind, LongestName)!, Text = Short(happened.Text, LongestText)!, Host = Short(happened.Host, LongestName),
        Volume = Short(happened.Volume, LongestName), Guest = Short(happened.Guest, LongestName), By = Short(happened.By, LongestName),
    };

    sealed record Term(PoolFence Fence, TermHistory History);

    static string? Short(string? text, int longest) => text?.Length > longest ? text[..(longest - 1)] + "…" : text;
}

using OvirtSpm.Node.Events;

namespace OvirtSpm.Node.Hosting;

/// <summary>Events on their way into the pool's history: written here while this host is SPM, else told to the one that is.</summary>
/// <remarks>While there is no SPM they wait. Nothing waits for them, and nothing runs while there are none.</remarks>
/// <param name="fence">Of the term that lasts; null when this host does not lead.</param>
/// <param name="begin">The history of a term.</param>
sealed class HistoryQueue(
    HostIdentity self, Func<PoolFence?> fence, Func<LeaderRoute> leader, IEventNotices peers, Func<PoolFence, TermHistory> begin, TimeProvider clock) : IPoolHistory
{
    public const int Most = 10_000;

    /// <summary>Of the longest events these are less than the 64 KiB that a node takes in one request.</summary>
    const int BatchSize = 10;

    const int LongestText = 500, LongestName = 100;

    static readonly TimeSpan FirstPause = TimeSpan.FromSeconds(1), LongestPause = TimeSpan.FromSeconds(10);

    readonly Lock guard = new();
    readonly Queue<PoolEvent> queue = [];
    TaskCompletionSource leading = new(TaskCreationOptions.RunContinuationsAsynchronously);
    volatile Term? term;
    bool isRunning;

    /// <summary>Told the kind of each event of this host.</summary>
    public Action<string> OnNoted { get; init; } = _ => { };

    /// <summary>Told how many events are lost.</summary>
    public Action<int> OnDropped { get; init; } = _ => { };

    /// <summary>Told why the history is not written, once until it is again.</summary>
    public Action<string> OnProblem { get; init; } = _ => { };

    /// <summary>Not on the LUN yet, the oldest first.</summary>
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

    /// <summary>Events of another host.</summary>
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

    /// <returns>Null when the LUN has to be read for the answer.</returns>
    public IReadOnlyList<PoolEvent>? TryAnswer(EventsRequest asked) =>
        fence() is { } now && now.MayWrite() && term is { } known && known.Fence == now ? known.History.TryAnswer(asked) : null;

    void Add(IReadOnlyList<PoolEvent> events)
    {
        int dropped;
        lock (guard)
        {
            dropped = Math.Max(0, queue.Count + events.Count - Most);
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

    /// <summary>Ends when the queue is empty.</summary>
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
            // A host that becomes SPM writes at once what waited.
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

    /// <returns>How many have arrived, how many of the next ones may have and are not sent again, and what is wrong with the storage.</returns>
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
                var taken = leader() is LeaderRoute.There there ? await peers.TellAsync(there.Url, new EventNotice(batch)) : false;
                return (taken == true ? batch.Count : 0, taken is null ? batch.Count : 0, null);
            }
            var writing = term ??= new Term(now, begin(now));
            var (written, mayBeThere, why) = await writing.History.WriteAsync(batch);
            return (written, mayBeThere ? batch.Count - written : 0, now.MayWrite() ? why?.Message : null);
        }
        catch (Exception failed)
        {
            Defects.Note(failed, "writing the event log");
            // Whatever it is, it must not end the node, nor this loop.
            return (0, batch.Count, $"{failed.GetType().Name}: {failed.Message}");
        }
    }

    /// <summary>Each fits into a block, whatever people and other hosts call things.</summary>
    static PoolEvent Cut(PoolEvent happened) => happened with
    {
        Number = null, Kind = Short(happened.Kind, LongestName)!, Text = Short(happened.Text, LongestText)!, Host = Short(happened.Host, LongestName),
        Volume = Short(happened.Volume, LongestName), Guest = Short(happened.Guest, LongestName), By = Short(happened.By, LongestName),
    };

    sealed record Term(PoolFence Fence, TermHistory History);

    static string? Short(string? text, int longest) => text?.Length > longest ? text[..(longest - 1)] + "…" : text;
}

namespace OvirtSpm.Node.Events;

/// <summary>Caches the newest events, so that following the event log on the SPM causes no I/O.</summary>
sealed class RecentEvents
{
    const int Kept = 1000;

    readonly Lock guard = new();
    readonly Queue<PoolEvent> events = [];
    bool isWhole = true;

    /// <summary>The replay of the stored log has completed.</summary>
    public bool IsReady { get; set; }

    public void Add(PoolEvent happened)
    {
        lock (guard)
        {
            events.Enqueue(happened);
            if (events.Count > Kept)
            {
                events.Dequeue();
                isWhole = false;
            }
        }
    }

    /// <returns>Null if the result may include events that are not cached.</returns>
    public IReadOnlyList<PoolEvent>? TryAnswer(EventsRequest asked)
    {
        lock (guard)
        {
            var chosen = asked.Choose(events);
            bool StartsInCache() => asked.After >= events.Peek().Number || asked.Since > events.Peek().Time;
            bool FillsLimit() => asked.After is null && chosen.Count == (asked.Limit ?? EventsRequest.DefaultLimit);
            return IsReady && (isWhole || StartsInCache() || FillsLimit()) ? chosen : null;
        }
    }
}

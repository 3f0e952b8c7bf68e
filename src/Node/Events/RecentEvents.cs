namespace OvirtSpm.Node.Events;

/// <summary>The newest events, in memory: whoever follows the history of an SPM costs its LUN nothing.</summary>
sealed class RecentEvents
{
    const int Kept = 1000;

    readonly Lock guard = new();
    readonly Queue<PoolEvent> events = [];
    bool isWhole = true;

    /// <summary>Everything on the LUN has been read.</summary>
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

    /// <returns>Null when older events belong to the answer, too, or may.</returns>
    public IReadOnlyList<PoolEvent>? TryAnswer(EventsRequest asked)
    {
        lock (guard)
        {
            var chosen = asked.Choose(events);
            bool StartsInCache() => asked.After >= events.Peek().Number || asked.Since > events.Peek().Time;
            bool FillsLimit() => asked.After is null && chosen.Count == (asked.Limit ?? EventsRequest.UsualLimit);
            return IsReady && (isWhole || StartsInCache() || FillsLimit()) ? chosen : null;
        }
    }
}

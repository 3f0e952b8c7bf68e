using OvirtSpm.Api.Http;

namespace OvirtSpm.Storage.Local.Hosting;

/// <summary>The event log of a local domain. No other host needs it, so it is kept only in memory.</summary>
sealed class LocalHistory(string host, TimeProvider clock) : IPoolHistory
{
    const int Kept = 10_000;

    readonly Lock gate = new();
    readonly Queue<PoolEvent> events = [];
    long count;

    public void Note(PoolEvent happened)
    {
        lock (gate)
        {
            events.Enqueue(happened with { Number = ++count, Time = clock.GetUtcNow(), Host = host });
            if (events.Count > Kept)
            {
                events.Dequeue();
            }
        }
    }

    public IReadOnlyList<PoolEvent> Answer(EventsRequest asked)
    {
        lock (gate)
        {
            return asked.Choose(events);
        }
    }
}

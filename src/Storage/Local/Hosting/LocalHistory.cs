using OvirtSpm.Api.Http;

namespace OvirtSpm.Storage.Local.Hosting;

/// <summary>What happened on this host since its node was started. Nobody else has a part in it, so it is not kept longer.</summary>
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

using OvirtSpm.Api.Http;
using OvirtSpm.Contracts;

namespace OvirtSpm.Api.Tests;

/// <summary>A pool's history as a list.</summary>
sealed class NotedEvents : IPoolHistory
{
    readonly List<PoolEvent> events = [];

    public IReadOnlyList<PoolEvent> Events
    {
        get
        {
            lock (events)
            {
                return [.. events];
            }
        }
    }

    public void Note(PoolEvent happened)
    {
        lock (events)
        {
            events.Add(happened);
        }
    }
}

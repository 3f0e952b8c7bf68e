using OvirtSpm.Api.Http;

namespace OvirtSpm.Guests.Tests;

/// <summary>The events of all hosts.</summary>
sealed class RecordedEvents : IPoolHistory
{
    readonly List<PoolEvent> events = [];

    public void Note(PoolEvent happened) => events.Add(happened);

    public IReadOnlyList<PoolEvent> All => events;

    public List<string> Of(string kind) => [.. events.Where(one => one.Kind == kind).Select(one => one.Text)];
}

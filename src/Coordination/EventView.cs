using System.Text.Json;
using OvirtSpm.Formats.EventLog;

namespace OvirtSpm.Coordination;

/// <summary>Reads the event log on any host, with or without an SPM.</summary>
/// <remarks>The events are cached, because a client that follows the log polls every second and usually finds nothing new.</remarks>
sealed class EventView(EventArea area)
{
    /// <summary>The persistence id and the manifest of pool events.</summary>
    public const string Series = "pool", Manifest = "event/1";

    readonly SemaphoreSlim turn = new(1);
    EventReading? known;
    IReadOnlyList<PoolEvent> events = [];

    /// <exception cref="IOException">The device failed.</exception>
    public async Task<IReadOnlyList<PoolEvent>> ReadAsync()
    {
        using var held = await turn.EnterAsync();
        if (known is null || await area.HasNewsAsync(known))
        {
            var read = await area.ReadAsync();
            (events, known) = ([.. read.EntriesOf(Series).Select(entry => Parse(entry.Manifest, entry.Payload.Span) is { } known ? known with { Number = entry.Number } : null).OfType<PoolEvent>()], read.End);
        }
        return events;
    }

    /// <returns>Null if the entry is not a pool event in a format that this release knows.</returns>
    public static PoolEvent? Parse(string manifest, ReadOnlySpan<byte> payload)
    {
        try
        {
            return manifest == Manifest && JsonSerializer.Deserialize<PoolEvent>(payload, WireJson.Options) is { Kind: not null, Text: not null } known ? known : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }
}

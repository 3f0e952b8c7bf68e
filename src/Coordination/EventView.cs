using System.Text.Json;
using OvirtSpm.Formats.EventLog;

namespace OvirtSpm.Coordination;

/// <summary>The pool's history for whoever only reads it, whether there is an SPM or not.</summary>
/// <remarks>Kept between two questions: who follows the history asks each second, and mostly nothing is new.</remarks>
sealed class EventView(EventArea area)
{
    /// <summary>The series and the manifest of the entries that are ours.</summary>
    public const string Series = "pool", Manifest = "event/1";

    readonly SemaphoreSlim turn = new(1);
    EventReading? known;
    IReadOnlyList<PoolEvent> events = [];

    /// <exception cref="IOException">The device failed.</exception>
    public async Task<IReadOnlyList<PoolEvent>> ReadAsync()
    {
        await turn.WaitAsync();
        try
        {
            if (known is null || await area.HasNewsAsync(known))
            {
                var read = await area.ReadAsync();
                (events, known) = ([.. read.EntriesOf(Series).Select(entry => Parse(entry.Manifest, entry.Payload.Span) is { } known ? known with { Number = entry.Number } : null).OfType<PoolEvent>()], read.End);
            }
            return events;
        }
        finally
        {
            turn.Release();
        }
    }

    /// <returns>Null for what is none of ours, or of a later version.</returns>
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

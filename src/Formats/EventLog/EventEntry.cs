namespace OvirtSpm.Formats.EventLog;

/// <summary>One entry of the log. Entries belong to series that number themselves; the pool's history is the series <c>pool</c>.</summary>
public abstract record EventEntry(string Series, long Number)
{
    /// <param name="Number">Grows by one inside its series.</param>
    /// <param name="Ticks">When it was written, as its writer counts.</param>
    /// <param name="Writer">Which life of a writer: a new one goes on with the same numbers.</param>
    /// <param name="Codec">Number of what made the bytes.</param>
    /// <param name="Manifest">What the bytes are, e.g. <c>event/1</c>.</param>
    public sealed record Written(string Series, long Number, long Ticks, string Writer, int Codec, string Manifest, ReadOnlyMemory<byte> Payload) : EventEntry(Series, Number);

    /// <summary>Up to here the series' entries count no more, and their numbers are used up.</summary>
    public sealed record Forgotten(string Series, long Number) : EventEntry(Series, Number);
}

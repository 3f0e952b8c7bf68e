namespace OvirtSpm.Formats.EventLog;

/// <summary>One log entry. Entries are numbered within their series; the pool's events are the series <c>pool</c>.</summary>
public abstract record EventEntry(string Series, long Number)
{
    /// <param name="Number">The sequence number within the series.</param>
    /// <param name="Ticks">The timestamp, on the writer's clock.</param>
    /// <param name="Writer">Identifies the writer instance. A new instance continues the same numbering.</param>
    /// <param name="Codec">The id of the payload's serializer.</param>
    /// <param name="Manifest">The payload's type, such as <c>event/1</c>.</param>
    public sealed record Written(string Series, long Number, long Ticks, string Writer, int Codec, string Manifest, ReadOnlyMemory<byte> Payload) : EventEntry(Series, Number);

    /// <summary>Deletes the entries of a series up to and including this number. Their numbers are not reused.</summary>
    public sealed record Forgotten(string Series, long Number) : EventEntry(Series, Number);
}

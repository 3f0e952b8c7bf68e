using System.Collections.Immutable;
using System.Text;
using OvirtSpm.Formats.Journal;

namespace OvirtSpm.Formats.EventLog;

/// <summary>Encodes and decodes event log entries.</summary>
/// <remarks>
/// Little-endian. A text or payload is <c>u16 length</c> and that many bytes; texts are UTF-8.
/// <code>
/// 1 written     u16 kind  u16 zero  u64 number  series  i64 ticks  writer  u32 codec  manifest  payload
/// 2 forgotten   u16 kind  u16 zero  u64 number  series
/// </code>
/// </remarks>
internal static class EventEntryCodec
{
    private const ushort Written = 1, Forgotten = 2;

    public static void Append(ByteBuilder to, EventEntry entry)
    {
        to.U16(entry is EventEntry.Written ? Written : Forgotten).U16(0).I64(entry.Number);
        Text(to, entry.Series);
        if (entry is EventEntry.Written written)
        {
            to.I64(written.Ticks);
            Text(to, written.Writer);
            to.U32((uint)written.Codec);
            Text(to, written.Manifest);
            to.Bytes(written.Payload.Span);
        }
    }

    /// <returns>False if the bytes are not exactly <paramref name="count"/> valid entries.</returns>
    public static bool TryRead(ReadOnlySpan<byte> bytes, int count, out ImmutableArray<EventEntry> entries)
    {
        entries = [];
        var found = ImmutableArray.CreateBuilder<EventEntry>();
        var reader = new ByteReader(bytes);
        for (var i = 0; i < count && !reader.Failed; i++)
        {
            var kind = reader.U16();
            reader.Demand(kind is Written or Forgotten && reader.U16() == 0);
            var (number, series) = (reader.Count(), Text(ref reader));
            found.Add(kind == Written
                ? new EventEntry.Written(series, number, (long)reader.U64(), Text(ref reader), (int)reader.U32(), Text(ref reader), reader.Bytes().ToArray())
                : new EventEntry.Forgotten(series, number));
        }

        if (reader.Failed || !reader.IsAtEnd)
        {
            return false;
        }

        entries = found.ToImmutable();
        return true;
    }

    private static void Text(ByteBuilder to, string text) => to.Bytes(Encoding.UTF8.GetBytes(text));

    private static string Text(ref ByteReader reader) => Encoding.UTF8.GetString(reader.Bytes());
}

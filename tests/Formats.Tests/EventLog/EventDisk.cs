using System.Text;
using OvirtSpm.Formats.EventLog;

namespace OvirtSpm.Formats.Tests.EventLog;

/// <summary>The region of the pool's history in memory, and writers on it.</summary>
internal sealed class EventDisk(int sectorSize)
{
    public static readonly Guid Pool = Guid.Parse("99999999-2222-4333-8444-555555555555");

    public byte[] Bytes { get; } = new byte[EventRing.SizeBytes];

    public int SectorSize => sectorSize;

    public EventReading Read() => EventReading.Of(Enumerable.Range(0, EventRing.Segments).SelectMany(segment => Find(segment * EventRing.SegmentBytes, EventRing.SegmentBytes)));

    public IEnumerable<EventBlock> Find(int offset, int length) => EventReading.Find(Bytes.AsMemory(offset, length), Pool, offset, sectorSize);

    public EventWriter Begin(ulong epoch) => new(Pool, sectorSize, epoch, Read());

    public void Land((EventBlock Block, ReadOnlyMemory<byte> Bytes, int Groups) write) => write.Bytes.CopyTo(Bytes.AsMemory(write.Block.OffsetBytes));

    public EventBlock Write(EventWriter writer, params EventEntry[] entries)
    {
        var write = writer.Next([entries]);
        Land(write);
        writer.Landed(write.Block);
        return write.Block;
    }

    public static EventEntry.Written Entry(long number, string text = "x", string series = "pool") =>
        new(series, number, 5, "w", 7, "event/1", Encoding.UTF8.GetBytes(text));

    public IEnumerable<string> Texts() => Read().EntriesOf("pool").Select(entry => $"{entry.Number} {Encoding.UTF8.GetString(entry.Payload.Span)}");
}

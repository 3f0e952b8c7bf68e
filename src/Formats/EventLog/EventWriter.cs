using System.Collections.Immutable;
using OvirtSpm.Formats.Journal;

namespace OvirtSpm.Formats.EventLog;

/// <summary>Packs one epoch's entries into blocks and assigns their offsets. The caller must write the blocks one at a time.</summary>
public sealed class EventWriter
{
    private readonly ByteBuilder _entries = new();
    private readonly Guid _pool;
    private readonly int _sectorSize;
    private readonly ulong _epoch;

    /// <summary>
    /// The last block of earlier epochs only, so that a writer restarted within an epoch does not invalidate its own blocks.
    /// </summary>
    private readonly ulong _beforeEpoch;
    private readonly int _begin;
    private ulong _last;
    private int? _end;

    /// <param name="before">The current contents of the log.</param>
    public EventWriter(Guid pool, int sectorSize, ulong epoch, EventReading before)
    {
        (_pool, _sectorSize, _epoch, _last) = (pool, sectorSize, epoch, before.Last);
        _beforeEpoch = before.Blocks.LastOrDefault(block => block.Epoch < epoch)?.Number ?? 0;
        _begin = EventRing.BeginOf(epoch, before.EndBytes);
    }

    /// <summary>Whether the entries fit in one block.</summary>
    public bool Fits(IEnumerable<EventEntry> together)
    {
        Write(together);
        return EventBlock.HeaderBytes + _entries.Length <= EventRing.LargestBlockBytes;
    }

    /// <param name="groups">
    /// Groups of entries, none of which is split across blocks. There must be at least one, and the first must fit.
    /// </param>
    /// <returns>The block, its bytes, and the number of groups in it. Call <see cref="Landed"/> once it is durable.</returns>
    public (EventBlock Block, ReadOnlyMemory<byte> Bytes, int Groups) Next(IReadOnlyList<IReadOnlyList<EventEntry>> groups)
    {
        var count = 1;
        while (count < groups.Count && Fits(groups.Take(count + 1).SelectMany(group => group)))
        {
            count++;
        }

        var entries = groups.Take(count).SelectMany(group => group).ToImmutableArray();
        Write(entries);
        var bytes = new byte[(EventBlock.HeaderBytes + _entries.Length + _sectorSize - 1) / _sectorSize * _sectorSize];
        var offset = _end is { } end ? EventRing.OffsetAfter(end, bytes.Length) : _begin;
        var block = new EventBlock(_epoch, _last + 1, _beforeEpoch, offset, entries) { SizeBytes = bytes.Length };
        block.Format(_pool, _entries.Written, bytes);
        return (block, bytes, count);
    }

    public void Landed(EventBlock block) => (_last, _end) = (block.Number, block.EndBytes);

    private void Write(IEnumerable<EventEntry> entries)
    {
        _entries.Clear();
        foreach (var entry in entries)
        {
            EventEntryCodec.Append(_entries, entry);
        }
    }
}

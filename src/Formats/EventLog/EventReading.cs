using System.Collections.Immutable;

namespace OvirtSpm.Formats.EventLog;

/// <summary>The valid blocks of the event log, and their entries.</summary>
/// <remarks>
/// Every intact block of this pool that is at its own offset is a candidate. Garbage and torn writes lose only the blocks that they
/// overwrite. Each epoch records the last valid block of earlier epochs, so a former SPM's later writes are ignored.
/// <code>
/// SPM of epoch 5           SPM of epoch 6                SPM of epoch 7
/// blocks 1, 2, 3
/// checks fence, freezes
///                          reads 1, 2, 3
///                          writes 4 with Before = 3
/// its write lands: 4'
///                                                        reads 1, 2, 3, 4
/// </code>
/// </remarks>
public sealed class EventReading
{
    private EventReading(ImmutableArray<EventBlock> blocks) => Blocks = blocks;

    public static readonly EventReading Empty = new([]);

    /// <summary>The valid blocks, oldest first.</summary>
    public ImmutableArray<EventBlock> Blocks { get; }

    /// <summary>The number of the newest block; 0 if there is none.</summary>
    public ulong Last => Blocks is [.., var last] ? last.Number : 0;

    /// <summary>A copy with only the newest block, which is enough to detect later ones.</summary>
    public EventReading End => new([.. Blocks.TakeLast(1)]);

    /// <summary>The offset at which the newest block ends.</summary>
    public int EndBytes => Blocks is [.., var last] ? last.EndBytes : 0;

    /// <param name="candidates">The intact blocks that <see cref="Find"/> returned, in any order.</param>
    public static EventReading Of(IEnumerable<EventBlock> candidates)
    {
        var counting = new SortedDictionary<ulong, EventBlock>();
        var limit = ulong.MaxValue;
        foreach (var epoch in candidates.GroupBy(block => block.Epoch).OrderByDescending(epoch => epoch.Key))
        {
            foreach (var block in epoch.Where(block => block.Number <= limit))
            {
                counting.TryAdd(block.Number, block);
            }

            limit = Math.Min(limit, epoch.Min(block => block.Before));
        }

        return new([.. counting.Values]);
    }

    /// <summary>Finds the blocks in a part of the region that does not cross the end of a segment.</summary>
    /// <param name="offset">Where the piece begins in the region.</param>
    public static IEnumerable<EventBlock> Find(ReadOnlyMemory<byte> piece, Guid pool, int offset, int sectorSize)
    {
        for (var at = 0; at < piece.Length;)
        {
            // After an invalid block, search for the next one sector by sector.
            var found = EventBlock.TryParse(piece.Span[at..], pool, offset + at, sectorSize, out var block) == RecordError.None;
            at += found ? block!.SizeBytes : sectorSize;
            if (found)
            {
                yield return block!;
            }
        }
    }

    /// <summary>The remaining entries of a series, in order. An entry whose number does not increase is skipped.</summary>
    public IReadOnlyList<EventEntry.Written> EntriesOf(string series)
    {
        var entries = new List<EventEntry.Written>();
        foreach (var entry in Blocks.SelectMany(block => block.Entries).Where(entry => entry.Series == series))
        {
            if (entry is EventEntry.Forgotten forgotten)
            {
                entries.RemoveAll(old => old.Number <= forgotten.Number);
            }
            else if (entries is not [.., var last] || entry.Number > last.Number)
            {
                entries.Add((EventEntry.Written)entry);
            }
        }

        return entries;
    }

    /// <summary>The highest number in a series; 0 if these blocks have none of its entries.</summary>
    public long HighestOf(string series) =>
        Blocks.SelectMany(block => block.Entries).Where(entry => entry.Series == series).Select(entry => entry.Number).DefaultIfEmpty().Max();
}

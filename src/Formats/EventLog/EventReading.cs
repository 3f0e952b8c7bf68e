using System.Collections.Immutable;

namespace OvirtSpm.Formats.EventLog;

/// <summary>Which blocks of the region count, and what they say.</summary>
/// <remarks>
/// Every block that is whole, of this pool and at its place is a candidate. Anything else, garbage and torn writes, costs the lines that it lies on.
/// Each epoch names the last block of former ones that counts: what a former SPM wrote later is void, wherever it landed.
/// <code>
/// SPM of epoch 5           SPM of epoch 6                SPM of epoch 7
/// blocks 1, 2, 3
/// "may I?" yes; frozen
///                          reads 1, 2, 3
///                          4: "before me, 3 counts"
/// its write lands: 4'
///                                                        reads 1, 2, 3, 4
/// </code>
/// </remarks>
public sealed class EventReading
{
    private EventReading(ImmutableArray<EventBlock> blocks) => Blocks = blocks;

    public static readonly EventReading Empty = new([]);

    /// <summary>Those that count, the oldest first.</summary>
    public ImmutableArray<EventBlock> Blocks { get; }

    /// <summary>Number of the newest; 0 when there is none.</summary>
    public ulong Last => Blocks is [.., var last] ? last.Number : 0;

    /// <summary>What is needed to notice that there is more.</summary>
    public EventReading End => new([.. Blocks.TakeLast(1)]);

    /// <summary>Where it ends.</summary>
    public int EndBytes => Blocks is [.., var last] ? last.EndBytes : 0;

    /// <param name="candidates">From <see cref="Find"/>.</param>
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

    /// <summary>The blocks in a piece of the region that ends where a segment does, or earlier.</summary>
    /// <param name="offset">Where the piece begins in the region.</param>
    public static IEnumerable<EventBlock> Find(ReadOnlyMemory<byte> piece, Guid pool, int offset, int sectorSize)
    {
        for (var at = 0; at < piece.Length;)
        {
            // Behind a damaged block the next one is looked for, sector by sector.
            var found = EventBlock.TryParse(piece.Span[at..], pool, offset + at, sectorSize, out var block) == RecordError.None;
            at += found ? block!.SizeBytes : sectorSize;
            if (found)
            {
                yield return block!;
            }
        }
    }

    /// <summary>What a series holds now, in order: numbers only grow, whatever stray block turned up.</summary>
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

    /// <summary>The highest number that a series has given; 0 when it is not known here.</summary>
    public long HighestOf(string series) =>
        Blocks.SelectMany(block => block.Entries).Where(entry => entry.Series == series).Select(entry => entry.Number).DefaultIfEmpty().Max();
}

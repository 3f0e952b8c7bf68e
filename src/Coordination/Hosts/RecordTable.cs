using System.Buffers;

namespace OvirtSpm.Coordination.Hosts;

/// <summary>Parses the two copies of one host's record.</summary>
delegate T RecordParser<out T>(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second, int host);

/// <summary>Reads a region that has two sectors for each host id, and parses only the sectors that have changed.</summary>
/// <param name="firstOffset">The offset of the first copies in the area.</param>
sealed class RecordTable<T>(int sectorSize, long firstOffset, long secondOffset, RecordParser<T> parse)
{
    readonly Lock gate = new();
    readonly byte[]?[] lastSectors = new byte[SpmLayout.Hosts][];
    T[] last = [];

    /// <returns>
    /// The records of all host ids, with host h at index h − 1. Those above <paramref name="highestHost"/> are as last read, or empty.
    /// </returns>
    public async Task<T[]> ReadUpToAsync(ILeaseArea area, int highestHost)
    {
        // This runs frequently and may read hundreds of kilobytes, so use a pooled buffer.
        var bytes = highestHost * sectorSize;
        var buffer = ArrayPool<byte>.Shared.Rent(2 * bytes);
        var (first, second) = (buffer.AsMemory(0, bytes), buffer.AsMemory(bytes, bytes));
        await area.ReadAsync(firstOffset, first);
        await area.ReadAsync(secondOffset, second);
        var records = Parse(first.Span, second.Span);
        // Return the buffer only on success: after a timeout, the device may still write to it.
        ArrayPool<byte>.Shared.Return(buffer);
        return records;
    }

    T[] Parse(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second)
    {
        lock (gate)
        {
            if (last is [])
            {
                var empty = new byte[sectorSize];
                last = [.. Enumerable.Range(1, SpmLayout.Hosts).Select(host => parse(empty, empty, host))];
            }
            T[]? changed = null;
            for (var i = 0; i < first.Length / sectorSize; i++)
            {
                var one = first.Slice(i * sectorSize, sectorSize);
                var other = second.Slice(i * sectorSize, sectorSize);
                if (lastSectors[i] is { } kept && kept.AsSpan().StartsWith(one) && kept.AsSpan().EndsWith(other))
                {
                    continue;
                }
                lastSectors[i] = [.. one, .. other];
                // Callers keep the arrays that they have got.
                changed ??= [.. last];
                changed[i] = parse(one, other, i + 1);
            }
            return last = changed ?? last;
        }
    }
}

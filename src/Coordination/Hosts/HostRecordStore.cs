using System.Buffers;

namespace OvirtSpm.Coordination.Hosts;

/// <summary>The host records on the LUN. Each host writes its own and reads all.</summary>
sealed class HostRecordStore(IControlArea controlArea)
{
    readonly Lock gate = new();

    /// <summary>Caches both regions and their parsed records, so that unchanged sectors are not parsed again.</summary>
    readonly byte[] lastFirst = new byte[controlArea.Layout.HostRecordBytes];
    readonly byte[] lastSecond = new byte[controlArea.Layout.HostRecordBytes];
    readonly HostRecordPair?[] lastPairs = new HostRecordPair?[SpmLayout.Hosts];
    HostRecordPair[] lastAnswer = [];

    /// <summary>Writes this host's record without touching the newest valid copy, so that a torn write loses nothing.</summary>
    public async Task PublishAsync(Func<ulong, HostRecord> recordWithSequence, int hostId)
    {
        var pair = await ReadAsync(hostId);
        var record = recordWithSequence(pair.NextSequence);
        if (record.Problem() is { } problem)
        {
            throw Refusal.Invalid($"this host cannot write its host record to the LUN: {problem}.");
        }
        var sector = new byte[controlArea.Layout.SectorSize];
        record.Format(sector);
        await controlArea.Spm.WriteAsync(controlArea.Layout.HostRecordOffsetBytes(hostId, pair.NextCopy), sector);
    }

    public async Task<HostRecordPair> ReadAsync(int hostId)
    {
        var first = new byte[controlArea.Layout.SectorSize];
        var second = new byte[controlArea.Layout.SectorSize];
        await controlArea.Spm.ReadAsync(controlArea.Layout.HostRecordOffsetBytes(hostId, 0), first);
        await controlArea.Spm.ReadAsync(controlArea.Layout.HostRecordOffsetBytes(hostId, 1), second);
        return HostRecordPair.Read(first, second, controlArea.Superblock.Pool, hostId);
    }

    /// <summary>Reads the records of all host ids. Host h is at index h − 1.</summary>
    public Task<HostRecordPair[]> ReadAllAsync() => ReadUpToAsync(SpmLayout.Hosts);

    /// <summary>Like <see cref="ReadAllAsync"/>, but returns cached records for the ids above <paramref name="highestHost"/>.</summary>
    public async Task<HostRecordPair[]> ReadUpToAsync(int highestHost)
    {
        // This runs frequently and may read hundreds of kilobytes, so use a pooled buffer.
        var bytes = highestHost * controlArea.Layout.SectorSize;
        var buffer = ArrayPool<byte>.Shared.Rent(2 * bytes);
        var (first, second) = (buffer.AsMemory(0, bytes), buffer.AsMemory(bytes, bytes));
        await controlArea.Spm.ReadAsync(controlArea.Layout.HostRecordsFirst.OffsetBytes, first);
        await controlArea.Spm.ReadAsync(controlArea.Layout.HostRecordsSecond.OffsetBytes, second);
        var pairs = Parse(first.Span, second.Span);
        // Return the buffer only on success: after a timeout, the device may still write to it.
        ArrayPool<byte>.Shared.Return(buffer);
        return pairs;
    }

    HostRecordPair[] Parse(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second)
    {
        lock (gate)
        {
            var (size, changed) = (controlArea.Layout.SectorSize, false);
            for (var i = 0; i < SpmLayout.Hosts; i++)
            {
                var (at, isRead) = (i * size, (i + 1) * size <= first.Length);
                if (isRead && Changed(first.Slice(at, size), lastFirst.AsSpan(at, size)) | Changed(second.Slice(at, size), lastSecond.AsSpan(at, size)))
                {
                    lastPairs[i] = null;
                }
                if (lastPairs[i] is null)
                {
                    lastPairs[i] = HostRecordPair.Read(
                        lastFirst.AsSpan(at, size), lastSecond.AsSpan(at, size), controlArea.Superblock.Pool, i + 1);
                    changed = true;
                }
            }
            return lastAnswer = changed ? [.. lastPairs!] : lastAnswer;
        }
    }

    static bool Changed(ReadOnlySpan<byte> now, Span<byte> last)
    {
        if (now.SequenceEqual(last))
        {
            return false;
        }
        now.CopyTo(last);
        return true;
    }
}

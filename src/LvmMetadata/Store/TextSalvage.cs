using System.Text;
using OvirtSpm.LvmMetadata.Model;
using OvirtSpm.LvmMetadata.OnDisk;

namespace OvirtSpm.LvmMetadata.Store;

/// <param name="OffsetBytes">The text's offset from the start of the device.</param>
/// <param name="Crc">The checksum of the text as read. It is unverified unless <paramref name="IsCommitted"/> is set.</param>
/// <param name="IsCommitted">An intact header points to the text.</param>
public sealed record SalvagedText(VolumeGroup Group, long OffsetBytes, uint Crc, bool IsCommitted);

/// <summary>Finds the texts that survive in a metadata area, without the label and, if necessary, without the header.</summary>
public static class TextSalvage
{
    private const int ChunkBytes = 1 << 20, TextsPerGroup = 4;

    /// <summary>The number of bytes in a text from the end of the group's name to the end of its UUID.</summary>
    private const int UuidLineBytes = 47;

    /// <returns>The newest texts of each volume group that has used the area.</returns>
    public static async Task<List<SalvagedText>> SearchAsync(IPvArea pv, DiskArea area)
    {
        List<SalvagedText> found = [];
        var copy = (await CopyReader.ReadAsync(pv, [area], known: null, verifiesAll: true))[0];
        var committedAt = area.OffsetBytes + copy.Location?.OffsetBytes;
        if (copy.Group is { } committed)
        {
            found.Add(new(committed, committedAt!.Value, copy.Location!.Value.Crc, IsCommitted: true));
        }
        // The text that the header points to has been added, or has failed its checksum.
        var starts = (await FindStartsAsync(pv, area)).Where(start => start.Offset != committedAt);
        foreach (var texts in starts.OrderByDescending(start => start.Seqno).GroupBy(start => start.Group))
        {
            var limit = found.Count + TextsPerGroup;
            foreach (var (_, _, offset) in texts.TakeWhile(_ => found.Count < limit))
            {
                var text = await ReadToNulAsync(pv, area, offset - area.OffsetBytes);
                if (!text.IsEmpty && VolumeGroup.TryParse(text, out var group) is null)
                {
                    found.Add(new(group!, offset, LvmCrc.Compute(text.Span), IsCommitted: false));
                }
            }
        }
        return found;
    }

    private static async Task<List<(string Group, uint Seqno, long Offset)>> FindStartsAsync(IPvArea pv, DiskArea area)
    {
        List<(string, uint, long)> starts = [];
        var (buffer, end) = (DiskMemory.Allocate(ChunkBytes), area.OffsetBytes + area.SizeBytes);
        for (var at = area.OffsetBytes; at < end; at += ChunkBytes)
        {
            var chunk = buffer[..(int)Math.Min(ChunkBytes, end - at)];
            await pv.ReadAsync(at, chunk);
            for (var offset = 0; offset < chunk.Length; offset += MdaHeader.Bytes)
            {
                if (RingSearch.TryRecognise(chunk.Span[offset..], out var name, out var seqno))
                {
                    starts.Add((Encoding.UTF8.GetString(chunk.Span.Slice(offset, name.Length + UuidLineBytes)), seqno, at + offset));
                }
            }
        }
        return starts;
    }

    private static async Task<ReadOnlyMemory<byte>> ReadToNulAsync(IPvArea pv, DiskArea area, long offset)
    {
        for (var size = 16L << 10; size <= Math.Min(area.SizeBytes / 2, MdaHeader.MaxReadableText); size *= 2)
        {
            var text = await CopyReader.ReadTextAsync(pv, area, new TextLocation(offset, size, 0, 0));
            if (text.Span.IndexOf((byte)0) is >= 0 and var end)
            {
                return text[..(end + 1)];
            }
        }
        return default;
    }
}

using System.Buffers.Binary;

namespace OvirtSpm.Formats.Qcow2;

/// <summary>The table of internal snapshots.</summary>
/// <remarks>
/// Big-endian, each padded to 8 bytes:
/// <code>
/// 0 u64 L1 offset   8 u32 L1 entries   12 u16 length of the id   14 u16 of the name   36 u32 of the extra data   40 extra data, id, name
/// extra data: 0 u64 size of the saved memory   8 u64 virtual size
/// </code>
/// </remarks>
internal static class Qcow2Snapshots
{
    public const int EntryBytes = 40;
    private const int SizesBytes = 16;
    private const int MostL1Entries = (32 << 20) / 8;
    private const long LargestTableBytes = 64 << 20;

    public static async IAsyncEnumerable<(long L1Offset, int L1Entries)> ReadAsync(Qcow2Image image, IQcow2References sink)
    {
        var entry = new byte[EntryBytes];
        var at = image.Header.SnapshotTableOffset;
        for (var i = 0; i < image.Header.Snapshots; i++)
        {
            if (at - image.Header.SnapshotTableOffset > LargestTableBytes || at > image.SizeBytes - EntryBytes)
            {
                throw new Qcow2Refused(Qcow2Fault.Truncated, $"its table of {image.Header.Snapshots} snapshots extends beyond its end");
            }
            await image.Source.ReadAsync(at, entry);
            var (offset, entries) = (BinaryPrimitives.ReadUInt64BigEndian(entry), BinaryPrimitives.ReadUInt32BigEndian(entry.AsSpan(8)));
            at += LengthOf(entry);
            if (entries > MostL1Entries || !image.MayHoldTable(offset, entries))
            {
                sink.Wrong(Qcow2Fault.BadTable, $"the L1 table of snapshot {i} ({entries} entries at {offset}) is invalid");
                continue;
            }
            yield return ((long)offset, (int)entries);
        }
        if (image.Header.Snapshots > 0)
        {
            sink.Uses(image.Header.SnapshotTableOffset, at - image.Header.SnapshotTableOffset);
        }
    }

    /// <summary>
    /// Sums the snapshots' own virtual sizes and saved memory. After a rollback, a snapshot may be far larger than the disk.
    /// </summary>
    public static async Task<long> ContentBytesAsync(Qcow2Image image)
    {
        var entry = new byte[EntryBytes + SizesBytes];
        var (at, total) = (image.Header.SnapshotTableOffset, UInt128.Zero);
        for (var i = 0; i < image.Header.Snapshots && at <= image.SizeBytes - entry.Length; i++, at += LengthOf(entry))
        {
            await image.Source.ReadAsync(at, entry);
            total += BinaryPrimitives.ReadUInt32BigEndian(entry.AsSpan(36)) < SizesBytes ? (ulong)image.Header.VirtualSizeBytes
                : (UInt128)BinaryPrimitives.ReadUInt64BigEndian(entry.AsSpan(40)) + BinaryPrimitives.ReadUInt64BigEndian(entry.AsSpan(48));
        }
        return long.CreateSaturating(total);
    }

    public static long LengthOf(ReadOnlySpan<byte> entry) => (EntryBytes + 7L + BinaryPrimitives.ReadUInt16BigEndian(entry[12..])
        + BinaryPrimitives.ReadUInt16BigEndian(entry[14..]) + BinaryPrimitives.ReadUInt32BigEndian(entry[36..])) & ~7L;
}

using System.Buffers.Binary;

namespace OvirtSpm.Formats.Qcow2;

/// <summary>Maps the virtual disk to locations in one image, without its backing file.</summary>
public static class Qcow2Map
{
    private const int L1StepBytes = 64 << 10;

    /// <returns>Extents that cover the virtual disk in order, with contiguous ones of the same kind merged.</returns>
    /// <exception cref="Qcow2Refused"/>
    public static IAsyncEnumerable<MapExtent> ReadAsync(Qcow2Image image) => ReadAsync(image, (_, _) => { });

    /// <summary>
    /// Whether the area holds a qcow2 image with no snapshots and no allocated ranges. False if its header or tables are rejected.
    /// </summary>
    public static async Task<bool> IsBlankAsync(IImageArea area)
    {
        try
        {
            var image = await Qcow2Image.OpenAsync(area);
            return image.Header.Snapshots == 0 && await ReadByTableAsync(image).AllAsync(extent => extent.Kind == MapKind.Unallocated);
        }
        catch (Qcow2Refused)
        {
            return false;
        }
    }

    /// <summary>For a file that is still arriving: the extents of each L2 table are returned before the next table is read.</summary>
    public static IAsyncEnumerable<MapExtent> ReadByTableAsync(Qcow2Image image) => ReadAsync(image, (_, _) => { }, byTable: true);

    /// <param name="compressed">Called with the offset and maximum length of each compressed cluster.</param>
    public static async IAsyncEnumerable<MapExtent> ReadAsync(Qcow2Image image, Action<long, long> compressed, bool byTable = false)
    {
        image.CheckLayout();
        var header = image.Header;
        MapExtent? open = null;
        var l1 = new byte[L1StepBytes];
        var l2 = new byte[header.ClusterBytes];
        for (var index = 0; index < header.NeededL1Entries; index++)
        {
            if (index % (L1StepBytes / 8) == 0)
            {
                var length = (int)Math.Min(L1StepBytes, (header.NeededL1Entries - index) * 8);
                await image.Source.ReadAsync(header.L1Offset + (index * 8L), l1.AsMemory(0, length));
            }
            var start = index * header.L2CoverageBytes;
            var covered = Math.Min(header.L2CoverageBytes, header.VirtualSizeBytes - start);
            var table = TableOffset(image, BinaryPrimitives.ReadUInt64BigEndian(l1.AsSpan(index % (L1StepBytes / 8) * 8)));
            if (table == 0)
            {
                if (Join(ref open, new MapExtent(start, covered, MapKind.Unallocated, null)) is { } before)
                {
                    yield return before;
                }
                continue;
            }
            if (byTable && open is { } complete)
            {
                open = null;
                yield return complete;
            }
            await image.Source.ReadAsync(table, l2);
            for (var at = 0L; at < covered; at += header.ClusterBytes)
            {
                var entry = l2.AsMemory((int)(at >> header.ClusterBits) * header.L2EntryBytes, header.L2EntryBytes);
                var parts = Parts(header, entry.Span);
                for (var part = 0; part < parts && at + (part * (long)header.ClusterBytes / parts) < covered; part++)
                {
                    var from = at + (part * (long)header.ClusterBytes / parts);
                    var (kind, offset) = Of(header, entry.Span, part);
                    if (kind == MapKind.Compressed)
                    {
                        var (place, bytes) = Qcow2L2.CompressedPlace(BinaryPrimitives.ReadUInt64BigEndian(entry.Span), header.ClusterBits);
                        compressed(place, bytes);
                    }
                    if (Join(ref open, new MapExtent(start + from, Math.Min(header.ClusterBytes / parts, covered - from), kind, offset)) is { } before)
                    {
                        yield return before;
                    }
                }
            }
        }
        if (open is { } last)
        {
            yield return last;
        }
    }

    /// <summary>The number of parts to map separately: 32 if the entry's subclusters may differ, otherwise 1.</summary>
    private static int Parts(Qcow2Header header, ReadOnlySpan<byte> entry) =>
        header.HasExtendedL2 && BinaryPrimitives.ReadUInt64BigEndian(entry[8..]) is not (0 or uint.MaxValue or (ulong)uint.MaxValue << 32)
            ? Qcow2L2.SubClusters : 1;

    private static (MapKind Kind, long? Offset) Of(Qcow2Header header, ReadOnlySpan<byte> bytes, int part)
    {
        var entry = BinaryPrimitives.ReadUInt64BigEndian(bytes);
        if ((entry & Qcow2L2.Compressed) != 0)
        {
            return (MapKind.Compressed, null);
        }
        var place = (long)(entry & Qcow2L2.OffsetBits);
        if (!header.IsOnCluster(place) || (place >= long.MaxValue - header.ClusterBytes))
        {
            throw new Qcow2Refused(Qcow2Fault.BadEntry, $"an L2 table entry is not cluster-aligned: {entry:x16}");
        }
        // Offset 0 is valid in a data file, so only the COPIED flag distinguishes it from an unallocated cluster.
        var has = place != 0 || (header.HasDataFile && (entry & Qcow2L2.Copied) != 0);
        if (!header.HasExtendedL2)
        {
            long? offset = has ? place : null;
            return (entry & Qcow2L2.Zero) != 0 ? (MapKind.Zero, offset) : has ? (MapKind.Data, offset) : (MapKind.Unallocated, null);
        }
        var bitmap = BinaryPrimitives.ReadUInt64BigEndian(bytes[8..]);
        var (allocated, zero) = ((bitmap >> part & 1) != 0, (bitmap >> (part + Qcow2L2.SubClusters) & 1) != 0);
        if ((allocated && zero) || (allocated && !has) || (entry & Qcow2L2.Zero) != 0)
        {
            throw new Qcow2Refused(Qcow2Fault.BadEntry, $"sub-cluster {part} of an L2 entry is inconsistent: {entry:x16} {bitmap:x16}");
        }
        long? inside = has ? place + ((long)part * header.ClusterBytes / Qcow2L2.SubClusters) : null;
        return zero ? (MapKind.Zero, inside) : allocated ? (MapKind.Data, inside) : (MapKind.Unallocated, null);
    }

    private static long TableOffset(Qcow2Image image, ulong entry)
    {
        var offset = (long)(entry & Qcow2L2.OffsetBits);
        return !image.Header.IsOnCluster(offset)
            ? throw new Qcow2Refused(Qcow2Fault.BadEntry, $"an L2 table at {offset} is not cluster-aligned")
            : offset < image.SizeBytes
                ? offset
                : throw new Qcow2Refused(Qcow2Fault.Truncated, $"an L2 table at {offset} is beyond its end at {image.SizeBytes}");
    }

    /// <returns>The previous extent if <paramref name="next"/> cannot be merged into it; otherwise null.</returns>
    private static MapExtent? Join(ref MapExtent? open, MapExtent next)
    {
        if (open is { } before && before.Kind == next.Kind && (before.Offset is { } offset ? next.Offset == offset + before.Length : next.Offset is null))
        {
            open = before with { Length = before.Length + next.Length };
            return null;
        }
        (var complete, open) = (open, next);
        return complete;
    }
}

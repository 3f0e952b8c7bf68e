using System.Buffers.Binary;
using System.Security.Cryptography;

namespace OvirtSpm.Formats.Qcow2;

/// <summary>Writes a new qcow2 image in one sequential pass. Ranges that are skipped stay unallocated.</summary>
/// <remarks>
/// <code>
/// header | for each 512 MiB of the disk: data clusters, L2 table | hole | tail: refcount blocks, refcount table, L1 table
/// </code>
/// The header is written last; until then the file is not a valid image. It depends only on where the tail starts, so a file whose length
/// is predicted can be hashed while it is written. The hole makes up for clusters that were expected but not stored.
/// </remarks>
/// <param name="file">An empty, seekable stream.</param>
/// <param name="sizeBytes">The virtual size.</param>
public sealed class Qcow2Writer(Stream file, long sizeBytes)
{
    public const int ClusterBytes = 1 << ClusterBits;

    private const int ClusterBits = 16, HeaderBytes = 104, RefcountOrder = 4, EntryBytes = 8, Sector = 512, PackBytes = 4 << 20;
    private const int TableEntries = ClusterBytes / EntryBytes, CountsPerBlock = ClusterBytes / 2;

    /// <summary>The header's fields for the place and size of the L1 table and of the refcount table.</summary>
    private static readonly Range TableFields = 36..60;

    private readonly byte[] l1 = new byte[Clusters(L1Entries(sizeBytes) * EntryBytes) * ClusterBytes], l2 = new byte[ClusterBytes];

    /// <summary>Compressed clusters are collected here, so that those in between, which must be aligned, cause no padding.</summary>
    private readonly MemoryStream pack = new();
    private readonly List<(long OffsetBytes, int Length)> packed = [];

    /// <summary>The refcounts up to the last cluster with compressed data. All later ones are 1.</summary>
    private readonly List<ushort> refcounts = [];
    private IncrementalHash? hash;
    private long end = ClusterBytes, reached, expectedTail;
    private int table = -1;

    public long SizeBytes => sizeBytes;

    /// <inheritdoc cref="Qcow2Extensions.IsIncrement"/>
    public bool IsIncrement { get; init; }

    /// <summary>The header declares zstd, as <see cref="WriteCompressedAsync"/> requires.</summary>
    public bool UsesZstd { get; init; }

    /// <summary>The checksum of the finished file; null unless at least 90 % of what <see cref="Expect"/> announced was stored.</summary>
    public byte[]? Sha256 { get; private set; }

    /// <summary>Restores the first cluster to what this writer produced, undoing <c>qemu-img rebase -u</c>.</summary>
    /// <remarks>
    /// A rebase adds a backing file name, optional fields and extensions, which are cleared here. The fields that locate data are not
    /// changed.
    /// </remarks>
    public static void RestoreHeader(Span<byte> cluster, bool isIncrement)
    {
        var usesZstd = ((Qcow2Incompatible)cluster[79]).HasFlag(Qcow2Incompatible.CompressionType);
        var length = usesZstd ? HeaderBytes + 8 : HeaderBytes;
        cluster[8..20].Clear();
        cluster[length..].Clear();
        BinaryPrimitives.WriteInt32BigEndian(cluster[100..], length);
        BinaryPrimitives.WriteUInt32BigEndian(cluster[length..], isIncrement ? Qcow2Extensions.Increment : 0);
    }

    /// <summary>Announces, before the first write, all ranges that may be written or zeroed, and starts the checksum.</summary>
    public void Expect(IEnumerable<(long Start, long Length, bool IsZero)> ranges)
    {
        var (clusters, nextTable) = (1L, 0L);
        foreach (var (start, length, isZero) in ranges)
        {
            var endTable = L1Entries(start + length);
            clusters += (isZero ? 0 : Clusters(length)) + endTable - Math.Max(nextTable, start / ClusterBytes / TableEntries);
            nextTable = endTable;
        }
        (expectedTail, hash) = (clusters, IncrementalHash.CreateHash(HashAlgorithmName.SHA256));
        hash.AppendData(Header(expectedTail));
    }

    /// <param name="offsetBytes">The offset in the virtual disk. It must be cluster-aligned, and beyond all earlier writes.</param>
    /// <param name="data">Whole clusters, except at the end of the disk.</param>
    public async Task WriteAsync(long offsetBytes, ReadOnlyMemory<byte> data, CancellationToken stop)
    {
        Advance(offsetBytes, data.Length);
        while (data.Length > 0)
        {
            await OpenTableAsync(offsetBytes, stop);
            var part = data[..(int)Math.Min(data.Length, (((long)table + 1) * TableEntries * ClusterBytes) - offsetBytes)];
            for (var at = 0L; at < part.Length; at += ClusterBytes)
            {
                Map(offsetBytes + at, Qcow2L2.Copied | (ulong)(end + at));
            }
            await AppendAsync(part, stop);
            (offsetBytes, data) = (offsetBytes + part.Length, data[part.Length..]);
        }
    }

    /// <summary>Marks a range as reading zeros, regardless of any backing file.</summary>
    /// <inheritdoc cref="WriteAsync"/>
    public async Task ZeroAsync(long offsetBytes, long lengthBytes, CancellationToken stop)
    {
        Advance(offsetBytes, lengthBytes);
        for (var at = offsetBytes; at < offsetBytes + lengthBytes; at += ClusterBytes)
        {
            await OpenTableAsync(at, stop);
            Map(at, Qcow2L2.Zero);
        }
    }

    /// <param name="frame">One whole cluster as a zstd frame, which must be shorter than the cluster.</param>
    /// <inheritdoc cref="WriteAsync"/>
    public async Task WriteCompressedAsync(long offsetBytes, ReadOnlyMemory<byte> frame, CancellationToken stop)
    {
        Advance(offsetBytes, ClusterBytes);
        await OpenTableAsync(offsetBytes, stop);
        await (pack.Length + frame.Length > PackBytes ? ClosePackAsync(stop) : Task.CompletedTask);
        pack.Write(frame.Span);
        packed.Add((offsetBytes, frame.Length));
    }

    /// <summary>Completes an image whose data clusters the caller has stored itself, instead of passing them to this writer.</summary>
    /// <param name="stored">Whole clusters, in the order of the disk.</param>
    /// <param name="endBytes">The end of the stored clusters, which start after the header's.</param>
    public async Task FinishAsync(IEnumerable<MapExtent> stored, long endBytes, CancellationToken stop)
    {
        await MapAsync(stored, endBytes, stop);
        await FinishAsync(stop);
    }

    /// <summary>Writes new tables for an existing image without data, after what the caller has stored beyond its end.</summary>
    /// <param name="stored">Whole clusters of data or zeros, in the order of the disk.</param>
    /// <param name="startBytes">The end of the existing image. The new refcounts free its tables.</param>
    /// <param name="header">The image's first sector. It is changed to point to the new tables, and the caller must write it.</param>
    public async Task ReplaceTablesAsync(
        IEnumerable<MapExtent> stored, long startBytes, long endBytes, Memory<byte> header, CancellationToken stop)
    {
        refcounts.Add(1);
        refcounts.AddRange(new ushort[Clusters(startBytes) - 1]);
        await MapAsync(stored, endBytes, stop);
        Header(await AppendTailAsync(stop)).AsSpan(TableFields).CopyTo(header.Span[TableFields]);
    }

    /// <summary>The size of the header and all tables of an image in which every cluster is allocated.</summary>
    public static long MetadataBytes(long sizeBytes)
    {
        var data = Clusters(sizeBytes);
        var l2Tables = Pieces(data, TableEntries);
        var mapping = 1 + l2Tables + Pieces(l2Tables, TableEntries);
        var (blocks, tables) = RefcountsFor(data + mapping);
        return (mapping + blocks + tables) * ClusterBytes;
    }

    /// <summary>Writes the remaining metadata and the header, which makes the file a valid image.</summary>
    public async Task FinishAsync(CancellationToken stop)
    {
        using var started = hash;
        var tail = await AppendTailAsync(stop);
        file.Position = 0;
        await file.WriteAsync(Header(tail), stop);
        await file.FlushAsync(stop);
        Sha256 = hash?.GetHashAndReset();
    }

    private async Task MapAsync(IEnumerable<MapExtent> stored, long endBytes, CancellationToken stop)
    {
        end = endBytes;
        foreach (var extent in stored)
        {
            for (var at = 0L; at < extent.Length; at += ClusterBytes)
            {
                await OpenTableAsync(extent.Start + at, stop);
                Map(extent.Start + at, extent.Kind == MapKind.Zero ? Qcow2L2.Zero : Qcow2L2.Copied | (ulong)(extent.Offset!.Value + at));
            }
        }
    }

    /// <returns>The number of clusters before the tail.</returns>
    private async Task<long> AppendTailAsync(CancellationToken stop)
    {
        await CloseTableAsync(stop);
        var (used, counts) = (end / ClusterBytes, new byte[ClusterBytes]);
        hash = used <= expectedTail && expectedTail - used <= used / 10 ? hash : null;
        var tail = hash is null ? used : expectedTail;
        for (; end < tail * ClusterBytes; end += ClusterBytes)
        {
            hash!.AppendData(counts);
        }

        var (blocks, tables) = RefcountClusters(tail);
        var (places, all) = (new byte[tables * ClusterBytes], tail + blocks + tables + Clusters(l1.Length));
        for (var block = 0; block < blocks; block++)
        {
            for (var i = 0; i < CountsPerBlock; i++)
            {
                var at = ((long)block * CountsPerBlock) + i;
                var count = at < refcounts.Count ? refcounts[(int)at] : at < used || (at >= tail && at < all) ? 1 : 0;
                BinaryPrimitives.WriteUInt16BigEndian(counts.AsSpan(2 * i), (ushort)count);
            }
            BinaryPrimitives.WriteInt64BigEndian(places.AsSpan(block * EntryBytes), end);
            await AppendAsync(counts, stop);
        }
        await AppendAsync(places, stop);
        await AppendAsync(l1, stop);
        return tail;
    }

    /// <param name="tail">The number of clusters before the tail.</param>
    private (long Blocks, long Tables) RefcountClusters(long tail) => RefcountsFor(tail + Clusters(l1.Length));

    /// <param name="others">The number of clusters that are neither refcount blocks nor the refcount table.</param>
    private static (long Blocks, long Tables) RefcountsFor(long others)
    {
        var (blocks, tables) = (0L, 0L);
        // Iterate, because the refcount blocks and table need refcounts too.
        while (blocks * CountsPerBlock < others + blocks + tables)
        {
            blocks = Pieces(others + blocks + tables, CountsPerBlock);
            tables = Pieces(blocks, TableEntries);
        }
        return (blocks, tables);
    }

    /// <summary>Builds the header; see <see cref="Qcow2Header"/> for the layout.</summary>
    private byte[] Header(long tail)
    {
        var (blocks, tables) = RefcountClusters(tail);
        var header = new byte[ClusterBytes];
        "QFI"u8.CopyTo(header);
        header[3] = 0xFB;
        BinaryPrimitives.WriteInt32BigEndian(header.AsSpan(4), 3);
        BinaryPrimitives.WriteInt32BigEndian(header.AsSpan(20), ClusterBits);
        BinaryPrimitives.WriteInt64BigEndian(header.AsSpan(24), sizeBytes);
        BinaryPrimitives.WriteInt32BigEndian(header.AsSpan(36), (int)L1Entries(sizeBytes));
        BinaryPrimitives.WriteInt64BigEndian(header.AsSpan(40), (tail + blocks + tables) * ClusterBytes);
        BinaryPrimitives.WriteInt64BigEndian(header.AsSpan(48), (tail + blocks) * ClusterBytes);
        BinaryPrimitives.WriteInt32BigEndian(header.AsSpan(56), (int)tables);
        BinaryPrimitives.WriteInt32BigEndian(header.AsSpan(96), RefcountOrder);
        if (UsesZstd)
        {
            (header[79], header[HeaderBytes]) = ((byte)Qcow2Incompatible.CompressionType, (byte)Qcow2Compression.Zstd);
        }
        RestoreHeader(header, IsIncrement);
        return header;
    }

    private void Advance(long offsetBytes, long lengthBytes)
    {
        if (offsetBytes < reached || offsetBytes % ClusterBytes != 0 || offsetBytes + lengthBytes > sizeBytes || (lengthBytes % ClusterBytes != 0 && offsetBytes + lengthBytes != sizeBytes))
        {
            throw new InvalidOperationException(
                $"{lengthBytes} bytes at {offsetBytes} of {sizeBytes} are not the next clusters after {reached}.");
        }
        reached = offsetBytes + lengthBytes;
    }

    private void Map(long offsetBytes, ulong entry) =>
        BinaryPrimitives.WriteUInt64BigEndian(l2.AsSpan((int)(offsetBytes / ClusterBytes % TableEntries) * EntryBytes), entry);

    private async Task OpenTableAsync(long offsetBytes, CancellationToken stop)
    {
        var wanted = (int)(offsetBytes / ClusterBytes / TableEntries);
        if (wanted != table)
        {
            await CloseTableAsync(stop);
            table = wanted;
        }
    }

    private async Task CloseTableAsync(CancellationToken stop)
    {
        if (table < 0)
        {
            return;
        }
        await (packed.Count > 0 ? ClosePackAsync(stop) : Task.CompletedTask);
        BinaryPrimitives.WriteUInt64BigEndian(l1.AsSpan(table * EntryBytes), Qcow2L2.Copied | (ulong)end);
        await AppendAsync(l2, stop);
        l2.AsSpan().Clear();
    }

    private async Task ClosePackAsync(CancellationToken stop)
    {
        refcounts.AddRange(Enumerable.Repeat((ushort)1, (int)(end / ClusterBytes) - refcounts.Count));
        refcounts.AddRange(new ushort[Clusters(pack.Length)]);
        var at = end;
        foreach (var (offsetBytes, length) in packed)
        {
            var last = at + length - 1;
            Map(offsetBytes, Qcow2L2.Compressed | ((ulong)((last / Sector) - (at / Sector)) << (62 - (ClusterBits - 8))) | (ulong)at);
            for (var cluster = at / ClusterBytes; cluster <= last / ClusterBytes; cluster++)
            {
                refcounts[(int)cluster]++;
            }
            at += length;
        }
        await AppendAsync(pack.GetBuffer().AsMemory(0, (int)pack.Length), stop);
        pack.SetLength(0);
        packed.Clear();
    }

    private async Task AppendAsync(ReadOnlyMemory<byte> bytes, CancellationToken stop)
    {
        file.Position = end;
        await file.WriteAsync(bytes, stop);
        var padding = (int)((Clusters(bytes.Length) * ClusterBytes) - bytes.Length);
        hash?.AppendData(bytes.Span);
        hash?.AppendData(new byte[padding]);
        end += bytes.Length + padding;
    }

    private static long L1Entries(long bytes) => Math.Max(1, Pieces(Clusters(bytes), TableEntries));

    private static long Clusters(long bytes) => Pieces(bytes, ClusterBytes);

    private static long Pieces(long all, long each) => (all + each - 1) / each;
}

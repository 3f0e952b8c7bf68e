using System.Buffers.Binary;

namespace OvirtSpm.Formats.Qcow2;

/// <summary>Writes a new qcow2 image in one sequential pass. Ranges that are skipped stay unallocated.</summary>
/// <remarks>
/// <code>
/// header | L1 table | for each 512 MiB of the disk: data clusters, L2 table | refcount blocks | refcount table
/// </code>
/// Every refcount is 1, so the refcounts can be generated at the end. The header is written last; until then the file is not a valid image.
/// </remarks>
public sealed class Qcow2Writer
{
    public const int ClusterBytes = 1 << ClusterBits;

    private const int ClusterBits = 16, HeaderBytes = 104, RefcountOrder = 4, EntryBytes = 8;
    private const int TableEntries = ClusterBytes / EntryBytes, CountsPerBlock = ClusterBytes / 2;

    private readonly Stream file;
    private readonly long sizeBytes;
    private readonly byte[] l1, l2 = new byte[ClusterBytes];
    private long end, reached;
    private int table = -1;

    /// <param name="file">An empty, seekable stream.</param>
    /// <param name="sizeBytes">The virtual size.</param>
    public Qcow2Writer(Stream file, long sizeBytes)
    {
        (this.file, this.sizeBytes) = (file, sizeBytes);
        l1 = new byte[Clusters(Math.Max(1, Clusters(Clusters(sizeBytes) * EntryBytes)) * EntryBytes) * ClusterBytes];
        end = ClusterBytes + l1.Length;
    }

    /// <inheritdoc cref="Qcow2Extensions.IsIncrement"/>
    public bool IsIncrement { get; init; }

    /// <summary>Restores the first cluster to what this writer produced, undoing <c>qemu-img rebase -u</c>.</summary>
    /// <remarks>
    /// A rebase adds a backing file name, optional fields and extensions, which are cleared here. The fields that locate data are not
    /// changed.
    /// </remarks>
    public static void RestoreHeader(Span<byte> cluster, bool isIncrement)
    {
        cluster[8..20].Clear();
        cluster[HeaderBytes..].Clear();
        BinaryPrimitives.WriteInt32BigEndian(cluster[100..], HeaderBytes);
        BinaryPrimitives.WriteUInt32BigEndian(cluster[HeaderBytes..], isIncrement ? Qcow2Extensions.Increment : 0);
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
            file.Position = end;
            await file.WriteAsync(part, stop);
            end += Clusters(part.Length) * ClusterBytes;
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

    /// <summary>Writes the remaining metadata and the header, which makes the file a valid image.</summary>
    public async Task FinishAsync(CancellationToken stop)
    {
        await CloseTableAsync(stop);
        var used = end / ClusterBytes;
        var (blocks, tables) = (0L, 0L);
        // Iterate, because the refcount blocks and table need refcounts too.
        while (blocks * CountsPerBlock < used + blocks + tables || tables * TableEntries < blocks)
        {
            blocks = Pieces(used + blocks + tables, CountsPerBlock);
            tables = Pieces(blocks, TableEntries);
        }
        var (counts, places) = (new byte[ClusterBytes], new byte[tables * ClusterBytes]);
        file.Position = end;
        for (var block = 0L; block < blocks; block++)
        {
            var counted = (int)Math.Min(CountsPerBlock, used + blocks + tables - (block * CountsPerBlock));
            counts.AsSpan().Clear();
            for (var i = 0; i < counted; i++)
            {
                counts[(2 * i) + 1] = 1;
            }
            await file.WriteAsync(counts, stop);
            BinaryPrimitives.WriteInt64BigEndian(places.AsSpan((int)block * EntryBytes), end + (block * ClusterBytes));
        }
        await file.WriteAsync(places, stop);
        file.Position = ClusterBytes;
        await file.WriteAsync(l1, stop);
        file.Position = 0;
        await file.WriteAsync(Header(end + (blocks * ClusterBytes), (int)tables), stop);
        await file.FlushAsync(stop);
    }

    /// <summary>Builds the header; see <see cref="Qcow2Header"/> for the layout.</summary>
    private byte[] Header(long refcountTable, int refcountTableClusters)
    {
        var header = new byte[ClusterBytes];
        "QFI"u8.CopyTo(header);
        header[3] = 0xFB;
        BinaryPrimitives.WriteInt32BigEndian(header.AsSpan(4), 3);
        BinaryPrimitives.WriteInt32BigEndian(header.AsSpan(20), ClusterBits);
        BinaryPrimitives.WriteInt64BigEndian(header.AsSpan(24), sizeBytes);
        BinaryPrimitives.WriteInt32BigEndian(header.AsSpan(36), (int)Math.Max(1, Pieces(Clusters(sizeBytes), TableEntries)));
        BinaryPrimitives.WriteInt64BigEndian(header.AsSpan(40), ClusterBytes);
        BinaryPrimitives.WriteInt64BigEndian(header.AsSpan(48), refcountTable);
        BinaryPrimitives.WriteInt32BigEndian(header.AsSpan(56), refcountTableClusters);
        BinaryPrimitives.WriteInt32BigEndian(header.AsSpan(96), RefcountOrder);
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
        BinaryPrimitives.WriteUInt64BigEndian(l1.AsSpan(table * EntryBytes), Qcow2L2.Copied | (ulong)end);
        file.Position = end;
        await file.WriteAsync(l2, stop);
        l2.AsSpan().Clear();
        end += ClusterBytes;
    }

    private static long Clusters(long bytes) => Pieces(bytes, ClusterBytes);

    private static long Pieces(long all, long each) => (all + each - 1) / each;
}

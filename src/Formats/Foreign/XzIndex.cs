using System.Buffers.Binary;
using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.Formats.Foreign;

/// <summary>Reads the unpacked size of an xz file from its stream indexes. The size is unverified until xz has unpacked the file.</summary>
/// <remarks>
/// A stream is a header of 12 bytes, its blocks, an index and a footer. Little-endian; a number has 7 bits in each byte.
/// <code>
/// index:    0x00, the number of blocks, and for each its size before padding to 4 bytes and its unpacked size; padding, CRC32
/// footer:   0 u32 CRC32   4 u32 size of the index / 4 - 1   8 u16 flags   10 "YZ"
/// </code>
/// Source: The .xz File Format, sections 2.1.2 and 4.
/// </remarks>
public static class XzIndex
{
    const int EdgeBytes = 12, LargestIndexBytes = 16 << 20;

    /// <returns>0 for another format, a damaged file, or one with padding between its streams.</returns>
    public static async ValueTask<long> UnpackedBytesAsync(IImageArea file)
    {
        var (end, unpacked, footer) = (file.SizeBytes, Int128.Zero, new byte[EdgeBytes]);
        while (end >= 2 * EdgeBytes)
        {
            await file.ReadAsync(end -= EdgeBytes, footer);
            var indexBytes = (BinaryPrimitives.ReadUInt32LittleEndian(footer.AsSpan(4)) + 1L) * 4;
            if (!footer.AsSpan().EndsWith("YZ"u8) || indexBytes > Math.Min(LargestIndexBytes, end - EdgeBytes))
            {
                return 0;
            }
            var index = new byte[indexBytes];
            await file.ReadAsync(end -= indexBytes, index);
            if (Sum(index) is not { } sum || sum.Packed > end - EdgeBytes)
            {
                return 0;
            }
            (end, unpacked) = (end - (long)sum.Packed - EdgeBytes, unpacked + sum.Unpacked);
        }
        return end == 0 && unpacked <= long.MaxValue ? (long)unpacked : 0;
    }

    static (Int128 Packed, Int128 Unpacked)? Sum(byte[] index)
    {
        using var reader = new BinaryReader(new MemoryStream(index, 1, index.Length - 1));
        var (packed, unpacked) = (Int128.Zero, Int128.Zero);
        try
        {
            for (var blocks = Next(); blocks > 0; blocks--)
            {
                (packed, unpacked) = (packed + ((Next() + 3) / 4 * 4), unpacked + Next());
            }
            return (packed, unpacked);
        }
        catch (Exception failed) when (failed is EndOfStreamException or FormatException)
        {
            return null;
        }

        Int128 Next() => (ulong)reader.Read7BitEncodedInt64();
    }
}

using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.Fuzz.Targets;

/// <summary>An image without its padding, so that mutations hit headers and tables.</summary>
/// <param name="packed">The size as 4 bytes, then records of a 4-byte offset and 16 bytes of content.</param>
sealed class PackedImage(byte[] packed) : IImageArea
{
    const int ContentBytes = 16, RecordBytes = sizeof(int) + ContentBytes, SizeMask = (4 << 20) - 1;

    public long SizeBytes { get; } = packed.Length < sizeof(int) ? 0 : BitConverter.ToInt32(packed) & SizeMask;

    /// <remarks>Runs of one value are padding or guest data, except for 0xff, which marks unused table entries.</remarks>
    public static byte[] Pack(byte[] image) =>
    [
        .. BitConverter.GetBytes(image.Length),
        .. image.Concat(new byte[ContentBytes]).Chunk(ContentBytes).Index()
            .Where(chunk => chunk.Item[0] == 0xff || chunk.Item.AsSpan().ContainsAnyExcept(chunk.Item[0]))
            .SelectMany(chunk => BitConverter.GetBytes(chunk.Index * ContentBytes).Concat(chunk.Item)),
    ];

    public ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer)
    {
        Assert.True(offsetBytes >= 0 && offsetBytes <= SizeBytes - buffer.Length, "a read is outside the image");
        buffer.Span.Clear();
        for (var at = sizeof(int); at <= packed.Length - RecordBytes; at += RecordBytes)
        {
            var start = (BitConverter.ToInt32(packed, at) & SizeMask) - (int)offsetBytes;
            var (from, to) = (Math.Max(start, 0), Math.Min(start + ContentBytes, buffer.Length));
            if (from < to)
            {
                packed.AsSpan(at + sizeof(int) + from - start, to - from).CopyTo(buffer.Span[from..]);
            }
        }
        if (buffer.Length >= 512 && buffer.Span.StartsWith("conectix"u8))
        {
            SealVhdFooter(buffer.Span[..512]);
        }
        return default;
    }

    /// <summary>A mutation would otherwise never get past the checksum.</summary>
    static void SealVhdFooter(Span<byte> footer)
    {
        var checksum = footer[64..68];
        checksum.Clear();
        System.Buffers.Binary.BinaryPrimitives.WriteInt32BigEndian(checksum, ~footer.ToArray().Sum(value => value));
    }
}

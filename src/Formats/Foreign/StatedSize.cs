using System.Buffers.Binary;

namespace OvirtSpm.Formats.Foreign;

/// <summary>The size that an image's header or partition table gives its disk, known before the rest has arrived.</summary>
public static class StatedSize
{
    /// <param name="start">At least the first 8 KiB, padded with zeros.</param>
    /// <returns>The size in bytes; zero or negative if the image states none.</returns>
    public static long Of(ReadOnlySpan<byte> start) =>
        start.StartsWith("QFI"u8) ? BinaryPrimitives.ReadInt64BigEndian(start[24..])
        : start.StartsWith("KDMV"u8) ? BinaryPrimitives.ReadInt64LittleEndian(start[12..]) * 512
        : start.StartsWith("conectix"u8) ? BinaryPrimitives.ReadInt64BigEndian(start[48..])
        : PartitionTable.End(start);
}

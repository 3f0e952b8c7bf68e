using System.Buffers.Binary;
using System.Collections.Immutable;
using OvirtSpm.Formats.SpmVolume;

namespace OvirtSpm.Formats.EventLog;

/// <summary>One write to the event log. Its entries are stored atomically.</summary>
/// <remarks>
/// Little-endian, whole sectors.
/// <code>
///   0 u64 magic "SPMEVTS\n"  8 u32 version 1   12 u32 CRC-32C of all bytes of the block
///  16 16B pool uuid         32 u64 epoch       40 u64 number    48 u64 number of the last block of former epochs that counts
///  56 u32 offset in the region                 60 u32 bytes of the block
///  64 u32 entries           68 u32 bytes of entries             72 u64 zero     80 entries (<see cref="EventEntryCodec"/>), then zero
/// </code>
/// </remarks>
/// <param name="Number">The block's sequence number, which continues across epochs.</param>
/// <param name="Before">The last valid block of earlier epochs. Their blocks with higher numbers are late writes, and are ignored.</param>
public sealed record EventBlock(ulong Epoch, ulong Number, ulong Before, int OffsetBytes, ImmutableArray<EventEntry> Entries)
{
    public const ulong Magic = 0x0A535456454D5053;
    public const uint Version = 1;

    internal const int HeaderBytes = 80;

    /// <summary>The block's size on disk.</summary>
    public int SizeBytes { get; init; }

    public int EndBytes => OffsetBytes + SizeBytes;

    /// <param name="entries">The entries, encoded by <see cref="EventEntryCodec"/>.</param>
    /// <param name="block">The output buffer: the block's size rounded up to whole sectors.</param>
    internal void Format(Guid pool, ReadOnlySpan<byte> entries, Span<byte> block)
    {
        block.Clear();
        BinaryPrimitives.WriteUInt64LittleEndian(block, Magic);
        BinaryPrimitives.WriteUInt32LittleEndian(block[8..], Version);
        SectorSeal.WriteUuid(block, 16, pool);
        BinaryPrimitives.WriteUInt64LittleEndian(block[32..], Epoch);
        BinaryPrimitives.WriteUInt64LittleEndian(block[40..], Number);
        BinaryPrimitives.WriteUInt64LittleEndian(block[48..], Before);
        BinaryPrimitives.WriteInt32LittleEndian(block[56..], OffsetBytes);
        BinaryPrimitives.WriteInt32LittleEndian(block[60..], block.Length);
        BinaryPrimitives.WriteInt32LittleEndian(block[64..], Entries.Length);
        BinaryPrimitives.WriteInt32LittleEndian(block[68..], entries.Length);
        entries.CopyTo(block[HeaderBytes..]);
        BinaryPrimitives.WriteUInt32LittleEndian(block[12..], Crc32C.OfRecord(block, 12));
    }

    /// <param name="bytes">The bytes from a possible block start up to, at most, the end of its segment.</param>
    /// <param name="offset">The offset of those bytes in the region.</param>
    /// <param name="block">Null unless the result is None.</param>
    public static RecordError TryParse(ReadOnlySpan<byte> bytes, Guid pool, int offset, int sectorSize, out EventBlock? block)
    {
        block = null;
        if (bytes.Length < sectorSize)
        {
            return RecordError.WrongLength;
        }

        if (BinaryPrimitives.ReadUInt64LittleEndian(bytes) != Magic)
        {
            return SectorSeal.IsZero(bytes[..sectorSize]) ? RecordError.Empty : RecordError.WrongMagic;
        }

        var length = BinaryPrimitives.ReadInt32LittleEndian(bytes[60..]);
        if (length < sectorSize || length > Math.Min(bytes.Length, EventRing.LargestBlockBytes) || length % sectorSize != 0
            || BinaryPrimitives.ReadUInt32LittleEndian(bytes[12..]) != Crc32C.OfRecord(bytes[..length], 12))
        {
            return RecordError.WrongChecksum;
        }

        if (BinaryPrimitives.ReadUInt32LittleEndian(bytes[8..]) != Version)
        {
            return RecordError.UnknownVersion;
        }

        return SectorSeal.ReadUuid(bytes, 16) != pool ? RecordError.OtherPool
            : BinaryPrimitives.ReadInt32LittleEndian(bytes[56..]) != offset ? RecordError.OtherPlace
            : Read(bytes[..length], offset, out block) ? RecordError.None : RecordError.BadField;
    }

    private static bool Read(ReadOnlySpan<byte> bytes, int offset, out EventBlock? block)
    {
        block = null;
        var (epoch, number, before) = (
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[32..]), BinaryPrimitives.ReadUInt64LittleEndian(bytes[40..]), BinaryPrimitives.ReadUInt64LittleEndian(bytes[48..]));
        var (count, length) = (BinaryPrimitives.ReadInt32LittleEndian(bytes[64..]), BinaryPrimitives.ReadInt32LittleEndian(bytes[68..]));
        if (epoch == 0 || number <= before || count < 0 || length < 0 || length > bytes.Length - HeaderBytes
            || !EventEntryCodec.TryRead(bytes.Slice(HeaderBytes, length), count, out var entries) || !SectorSeal.IsZero(bytes[(HeaderBytes + length)..]))
        {
            return false;
        }

        block = new EventBlock(epoch, number, before, offset, entries) { SizeBytes = bytes.Length };
        return true;
    }
}

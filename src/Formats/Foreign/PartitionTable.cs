using System.Buffers.Binary;
using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.Formats.Foreign;

/// <summary>Reads the disk size implied by a partition table, which is the only way to detect a truncated raw file.</summary>
/// <remarks>
/// Little-endian.
/// <code>
/// GPT, in the second sector:   0 "EFI PART"   24 u64 its own sector   32 u64 sector of its copy, the disk's last one
/// MBR, 4 × 16 bytes at 446:    0 u8 0 or 0x80   4 u8 type, 0: none   8 u32 first sector   12 u32 sectors       510 u16 0xaa55
/// </code>
/// Source: UEFI specification 2.10, chapter 5.
/// </remarks>
static class PartitionTable
{
    const int Sector = 512, LargeSector = 4096, Entry = 16;
    const byte Protective = 0xee;

    /// <returns>The minimum disk size in bytes; 0 if there is no valid partition table.</returns>
    public static async ValueTask<long> EndAsync(IImageArea area)
    {
        var start = new byte[2 * LargeSector];
        await area.ReadAsync(0, start.AsMemory(0, (int)Math.Min(area.SizeBytes, start.Length)));
        return End(start);
    }

    public static long End(ReadOnlySpan<byte> start) =>
        Math.Max(Math.Max(GptEnd(start, Sector), GptEnd(start, LargeSector)), MbrEnd(start));

    static long GptEnd(ReadOnlySpan<byte> start, int sector)
    {
        var header = start[sector..];
        var last = BinaryPrimitives.ReadUInt64LittleEndian(header[32..]);
        return header.StartsWith("EFI PART"u8) && BinaryPrimitives.ReadUInt64LittleEndian(header[24..]) == 1 && last < (ulong)(long.MaxValue / sector)
            ? ((long)last + 1) * sector
            : 0;
    }

    static long MbrEnd(ReadOnlySpan<byte> start)
    {
        var end = 0L;
        for (var at = 446; at < 510; at += Entry)
        {
            var entry = start.Slice(at, Entry);
            if ((entry[0] & 0x7f) != 0 || (entry[4] == 0 && entry.IndexOfAnyExcept((byte)0) >= 0))
            {
                return 0; // not an MBR: a file system's boot sector has code here
            }
            if (entry[4] is not (0 or Protective))
            {
                end = Math.Max(end, (BinaryPrimitives.ReadUInt32LittleEndian(entry[8..]) + (long)BinaryPrimitives.ReadUInt32LittleEndian(entry[12..])) * Sector);
            }
        }
        return start[510] == 0x55 && start[511] == 0xaa ? end : 0;
    }
}

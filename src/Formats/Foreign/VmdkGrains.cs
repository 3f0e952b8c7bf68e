using System.Buffers.Binary;
using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.Formats.Foreign;

/// <summary>
/// Checks that all grains of a sparse VMDK are within the file. QEMU reads the missing grains of a truncated file as zeros.
/// </summary>
/// <remarks>
/// Little-endian; places are sectors of 512 bytes.
/// <code>
///  8 u32 flags (4: entry 1 is a grain of zeros, 0x20000: a length before each compressed grain)   20 u64 sectors of a grain
/// 44 u32 entries of a table   56 u64 directory, all ones: see the footer   77 u16 compression (1: deflate)
/// directory: u32 place of a table, for each table      table: u32 place of a grain, for each grain; 0: none
/// compressed grain: 8 u32 its bytes, 12 data           end of the file: footer marker (12 u32 3), header, end marker
/// </code>
/// Source: "Virtual Disk Format 5.0", VMware, 2011. A second directory, at 48, is a copy that QEMU does not read (block/vmdk.c).
/// </remarks>
static class VmdkGrains
{
    const int Sector = 512, MostEntries = 512, Marker = 12;
    const uint ZeroGrains = 4, Lengths = 0x20000, FooterMarker = 3;

    /// <param name="header">The first sector.</param>
    /// <returns>The problem, or null if all grains are present.</returns>
    public static async ValueTask<string?> FaultAsync(IImageArea area, ReadOnlyMemory<byte> header, long diskSectors)
    {
        if (U64(header, 56) == ulong.MaxValue)
        {
            var footer = new byte[3 * Sector];
            var at = ((area.SizeBytes + Sector - 1) / Sector * Sector) - footer.Length;
            if (at < 0 || !await TryReadAsync(area, at, footer) || U32(footer, 12) != FooterMarker || !footer.AsSpan(Sector, 4).SequenceEqual("KDMV"u8))
            {
                return "it is truncated: the footer that its header refers to is missing from its end";
            }
            header = footer.AsMemory(Sector, Sector);
        }
        var (flags, grain, entries) = (U32(header, 8), U64(header, 20), U32(header, 44));
        var (directory, isCompressed) = (U64(header, 56), BinaryPrimitives.ReadUInt16LittleEndian(header.Span[77..]) == 1);
        if (grain is 0 or > 1 << 21 || entries is 0 or > MostEntries || directory > (ulong)(long.MaxValue / Sector))
        {
            return $"its header is damaged: grains of {grain} sectors, tables of {entries} entries, a directory at sector {directory}";
        }
        return await new Reading(area, flags, isCompressed, (long)grain, (int)entries, diskSectors).FaultAsync((long)directory * Sector);
    }

    sealed class Reading(IImageArea area, uint flags, bool isCompressed, long grain, int entries, long diskSectors)
    {
        const int ChunkBytes = 64 << 10;

        long lastGrain;

        public async ValueTask<string?> FaultAsync(long directory)
        {
            var covered = grain * entries;
            var tables = (diskSectors / covered) + (diskSectors % covered == 0 ? 0 : 1);
            if (directory > area.SizeBytes || tables > (area.SizeBytes - directory) / 4)
            {
                return CutOff("its grain directory");
            }
            // Valid tables do not overlap, so the file size limits their number. This bounds the work for a directory that repeats them.
            var left = area.SizeBytes / (entries * 4);
            var (chunk, table) = (new byte[ChunkBytes], new byte[entries * 4]);
            for (var index = 0L; index < tables; index++)
            {
                var inChunk = (int)(index * 4 % ChunkBytes);
                if (inChunk == 0)
                {
                    await area.ReadAsync(directory + (index * 4), chunk.AsMemory(0, (int)Math.Min(ChunkBytes, (tables - index) * 4)));
                }
                var place = U32(chunk, inChunk);
                if (place == 0)
                {
                    continue;
                }
                if (left-- == 0)
                {
                    return "it is damaged: its grain directory lists more tables than it can have";
                }
                if (!await TryReadAsync(area, place * (long)Sector, table))
                {
                    return CutOff("a grain table");
                }
                if (!AreInside(table, index * covered))
                {
                    return CutOff("disk data");
                }
            }
            return await IsLastWholeAsync() ? null : CutOff("disk data");
        }

        bool AreInside(byte[] table, long firstSector)
        {
            for (var at = 0; at < entries; at++)
            {
                var (place, sector) = (U32(table, at * 4), firstSector + (at * grain));
                if (place == 0 || (place == 1 && flags.HasFlag(ZeroGrains)) || sector >= diskSectors)
                {
                    continue;
                }
                var needed = isCompressed ? Marker : Math.Min(grain, diskSectors - sector) * Sector;
                if (place * (long)Sector > area.SizeBytes - needed)
                {
                    return false;
                }
                lastGrain = Math.Max(lastGrain, place);
            }
            return true;
        }

        /// <summary>Checks the length stored in the last compressed grain, the only one that can extend past the end of the file.</summary>
        async ValueTask<bool> IsLastWholeAsync()
        {
            var marker = new byte[Marker];
            return lastGrain == 0 || !isCompressed || !flags.HasFlag(Lengths)
                || (await TryReadAsync(area, lastGrain * Sector, marker) && (lastGrain * Sector) + Marker + U32(marker, 8) <= area.SizeBytes);
        }

        string CutOff(string what) =>
            $"it is truncated: {what} would be beyond its end at {area.SizeBytes} bytes. Copy or download it again";
    }

    static bool HasFlag(this uint flags, uint flag) => (flags & flag) != 0;

    static async ValueTask<bool> TryReadAsync(IImageArea area, long offsetBytes, byte[] into)
    {
        if (offsetBytes > area.SizeBytes - into.Length)
        {
            // A file need not end with a whole sector.
            into.AsSpan().Clear();
            if (offsetBytes >= area.SizeBytes || offsetBytes + into.Length - area.SizeBytes >= Sector)
            {
                return false;
            }
        }
        await area.ReadAsync(offsetBytes, into.AsMemory(0, (int)Math.Min(into.Length, area.SizeBytes - offsetBytes)));
        return true;
    }

    static uint U32(ReadOnlyMemory<byte> bytes, int at) => BinaryPrimitives.ReadUInt32LittleEndian(bytes.Span[at..]);

    static ulong U64(ReadOnlyMemory<byte> bytes, int at) => BinaryPrimitives.ReadUInt64LittleEndian(bytes.Span[at..]);
}

using System.Buffers.Binary;

namespace OvirtSpm.Formats.SpmVolume;

/// <summary>The first sector of the <c>spm</c> volume: its pool, its domain and its layout.</summary>
/// <remarks>
/// Little-endian, one sector, UUIDs as in RFC 9562.
/// <code>
///  0 u64 magic "SPMSUPR" LF   8 u32 pool version       12 u32 CRC-32C of the sector
/// 16 u32 incompatible flags   20 u32 compatible flags   24 u32 sector size   28 u32 number of regions
/// 32 16B pool uuid            48 16B domain uuid        64..127 zero
/// 128 regions, 32 bytes each, at most 12:  0 u32 kind   4 u32 zero   8 u64 offset   16 u64 size   24 u64 zero
/// 512.. zero
/// </code>
/// R41: an unknown pool version rejects the domain. So does an incompatible flag, but the repair of every release erases that, so it locks
/// no program out. Unknown compatible flags and region kinds are ignored and not preserved. After creation, only a repair and a rise of the
/// pool version write this sector.
/// </remarks>
/// <param name="Pool">The pool's UUID, which every other record in this volume repeats.</param>
/// <param name="Domain">The domain's UUID, which is also the name of its volume group.</param>
public sealed record Superblock(Guid Pool, Guid Domain, SpmLayout Layout)
{
    public const ulong Magic = 0x0A525055534D5053;

    /// <summary>The pool version of the releases up to 1.4.0.</summary>
    public const int FirstVersion = 1;

    /// <summary>The pool version of 1.5.0.</summary>
    public const int SecondVersion = 2;

    /// <summary>The pool version of the releases from 1.6.0 on, whose guests' records have claims.</summary>
    public const int ThirdVersion = 3;

    /// <summary>The version to which the SPM raises a domain. A feature names the version that it needs, and never this one.</summary>
    public const int NewestVersion = ThirdVersion;

    private const int RegionTableOffset = 128;
    private const int RegionBytes = 32;
    private const int MostRegions = (512 - RegionTableOffset) / RegionBytes;

    /// <summary>R41: a program that does not know this version cannot open the domain.</summary>
    public int Version { get; init; } = NewestVersion;

    /// <summary>An adopted domain may become a further one of a pool that is not upgraded yet. Its SPM raises the version.</summary>
    public static Superblock OfAdopted(Guid pool, Guid domain, int sectorSize) =>
        new(pool, domain, SpmLayout.Create(sectorSize)) { Version = SecondVersion };

    /// <param name="sector">One sector of the layout's size.</param>
    public void Format(Span<byte> sector)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(sector.Length, Layout.SectorSize);
        SectorSeal.Open(sector, Magic, (uint)Version);
        BinaryPrimitives.WriteUInt32LittleEndian(sector[24..], (uint)Layout.SectorSize);
        BinaryPrimitives.WriteUInt32LittleEndian(sector[28..], 4);
        SectorSeal.WriteUuid(sector, 32, Pool);
        SectorSeal.WriteUuid(sector, 48, Domain);
        WriteRegion(sector, 0, RegionKind.HostRecordsFirst, Layout.HostRecordsFirst);
        WriteRegion(sector, 1, RegionKind.HostRecordsSecond, Layout.HostRecordsSecond);
        WriteRegion(sector, 2, RegionKind.ActivationMaps, Layout.ActivationMaps);
        WriteRegion(sector, 3, RegionKind.Journal, Layout.Journal);
        SectorSeal.Close(sector);
    }

    /// <param name="sector">One sector of the device: its length is the device's sector size.</param>
    /// <param name="domain">The expected domain; null to accept any.</param>
    /// <param name="superblock">Null unless the result is None.</param>
    public static RecordError TryParse(ReadOnlySpan<byte> sector, Guid? domain, out Superblock? superblock)
    {
        superblock = null;
        var error = CheckSeal(sector);
        if (error != RecordError.None)
        {
            return error == RecordError.WrongChecksum && IsOfOtherSectorSize(sector) ? RecordError.OtherSectorSize : error;
        }

        if (BinaryPrimitives.ReadUInt32LittleEndian(sector[16..]) != 0)
        {
            return RecordError.UnknownFeature;
        }

        if (BinaryPrimitives.ReadUInt32LittleEndian(sector[24..]) != sector.Length)
        {
            return RecordError.OtherSectorSize;
        }

        if (domain is { } expected && SectorSeal.ReadUuid(sector, 48) != expected)
        {
            return RecordError.OtherPool;
        }

        if (!TryReadLayout(sector, out var layout))
        {
            return RecordError.BadField;
        }

        superblock = new Superblock(SectorSeal.ReadUuid(sector, 32), SectorSeal.ReadUuid(sector, 48), layout!)
        {
            Version = BinaryPrimitives.ReadInt32LittleEndian(sector[8..]),
        };
        return RecordError.None;
    }

    private static RecordError CheckSeal(ReadOnlySpan<byte> sector)
    {
        var error = SectorSeal.Check(sector, Magic, NewestVersion);
        return error == RecordError.UnknownVersion && BinaryPrimitives.ReadUInt32LittleEndian(sector[8..]) is FirstVersion or SecondVersion
            ? RecordError.None : error;
    }

    /// <summary>
    /// The checksum covers a whole sector, so it fails if the volume was copied to a device with another sector size. This detects that
    /// case, so that it is not reported as corruption.
    /// </summary>
    private static bool IsOfOtherSectorSize(ReadOnlySpan<byte> sector)
    {
        var written = BinaryPrimitives.ReadUInt32LittleEndian(sector[24..]);
        return sector.Length == 4096
            ? written == 512 && CheckSeal(sector[..512]) == RecordError.None
            : written == 4096;
    }

    private static void WriteRegion(Span<byte> sector, int index, RegionKind kind, Region region)
    {
        var entry = sector.Slice(RegionTableOffset + index * RegionBytes, RegionBytes);
        BinaryPrimitives.WriteUInt32LittleEndian(entry, (uint)kind);
        BinaryPrimitives.WriteInt64LittleEndian(entry[8..], region.OffsetBytes);
        BinaryPrimitives.WriteInt64LittleEndian(entry[16..], region.SizeBytes);
    }

    private static bool TryReadLayout(ReadOnlySpan<byte> sector, out SpmLayout? layout)
    {
        layout = null;
        var count = BinaryPrimitives.ReadUInt32LittleEndian(sector[28..]);
        if (count > MostRegions)
        {
            return false;
        }

        var regions = new List<(RegionKind Kind, Region Region)>();
        for (var i = 0; i < count; i++)
        {
            var entry = sector.Slice(RegionTableOffset + i * RegionBytes, RegionBytes);
            regions.Add((
                (RegionKind)BinaryPrimitives.ReadUInt32LittleEndian(entry),
                new Region(BinaryPrimitives.ReadInt64LittleEndian(entry[8..]), BinaryPrimitives.ReadInt64LittleEndian(entry[16..]))));
        }

        if (!regions.All(entry => IsInside(entry.Region)) || Overlap(regions) || regions.Select(entry => entry.Kind).Distinct().Count() != regions.Count)
        {
            return false;
        }

        Region? Find(RegionKind kind) => regions.Where(entry => entry.Kind == kind).Select(entry => (Region?)entry.Region).FirstOrDefault();
        if (Find(RegionKind.HostRecordsFirst) is not { } first
            || Find(RegionKind.HostRecordsSecond) is not { } second
            || Find(RegionKind.ActivationMaps) is not { } maps
            || Find(RegionKind.Journal) is not { } journal)
        {
            return false;
        }

        layout = new SpmLayout(sector.Length, first, second, maps, journal);
        return first.SizeBytes >= layout.HostRecordBytes && second.SizeBytes >= layout.HostRecordBytes && maps.SizeBytes >= layout.ActivationMapBytes;
    }

    /// <summary>Whether a region is after both superblocks, within the LV, and aligned to 4096 bytes.</summary>
    private static bool IsInside(Region region) =>
        region.OffsetBytes >= SpmLayout.SuperblockCopyOffsetBytes + 4096
        && region.SizeBytes is > 0 and <= SpmLayout.VolumeBytes
        && region.OffsetBytes <= SpmLayout.VolumeBytes - region.SizeBytes
        && region.OffsetBytes % 4096 == 0 && region.SizeBytes % 4096 == 0;

    private static bool Overlap(List<(RegionKind Kind, Region Region)> regions)
    {
        var sorted = regions.OrderBy(entry => entry.Region.OffsetBytes).ToList();
        return sorted.Zip(sorted.Skip(1)).Any(pair => pair.First.Region.EndBytes > pair.Second.Region.OffsetBytes);
    }
}

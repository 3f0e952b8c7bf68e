using System.Buffers.Binary;

namespace OvirtSpm.Formats.SpmVolume;

/// <summary>The first 64 bytes of a <see cref="HostRecord"/> or <see cref="MemberRecord"/>, which have the same layout.</summary>
internal static class HostSectorHeader
{
    public static void Write(Span<byte> sector, ulong magic, uint version, IHostSector record, Guid pool, Guid machine)
    {
        SectorSeal.Open(sector, magic, version);
        BinaryPrimitives.WriteUInt64LittleEndian(sector[16..], record.Sequence);
        BinaryPrimitives.WriteUInt64LittleEndian(sector[24..], record.Generation);
        SectorSeal.WriteUuid(sector, 32, pool);
        SectorSeal.WriteUuid(sector, 48, machine);
    }

    /// <summary>Checks the magic, checksum, version and pool, and that the record names the host whose sector it was read from.</summary>
    public static RecordError Check(ReadOnlySpan<byte> sector, ulong magic, uint version, Guid pool, int host, int hostOffset) =>
        SectorSeal.Check(sector, magic, version, pool) is not RecordError.None and var error ? error
        : BinaryPrimitives.ReadUInt16LittleEndian(sector[hostOffset..]) == host ? RecordError.None : RecordError.OtherPlace;
}

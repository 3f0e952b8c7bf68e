using System.Buffers.Binary;

namespace OvirtSpm.Formats.SpmVolume;

/// <summary>G2: one host's commit decisions: the live operations that must be completed rather than rolled back.</summary>
/// <remarks>
/// Little-endian, one sector, two copies that are both written each time.
/// <code>
///  0 u64 magic "SPMLIVE\n"   8 u32 version 1    12 u32 CRC-32C of the sector
/// 16 u64 sequence number    24 u64 generation of the host id's lease
/// 32 16B pool uuid          48 u16 host id      50 u16 count      64 u64 operation, count times
/// </code>
/// The decisions apply regardless of the generation, which only shows that the node of that generation supports live operations.
/// </remarks>
public sealed record DecisionRecord(Guid Pool, int Host, ulong Generation, ulong Sequence, EquatableList<ulong> Operations) : IHostSector
{
    public const int MostOperations = (512 - ListOffset) / sizeof(ulong);

    private const ulong Magic = 0x0A4556494C4D5053;
    private const uint Version = 1;
    private const int ListOffset = 64;

    public void Format(Span<byte> sector)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(Operations.Count, MostOperations);
        SectorSeal.Open(sector, Magic, Version);
        BinaryPrimitives.WriteUInt64LittleEndian(sector[16..], Sequence);
        BinaryPrimitives.WriteUInt64LittleEndian(sector[24..], Generation);
        SectorSeal.WriteUuid(sector, 32, Pool);
        BinaryPrimitives.WriteUInt16LittleEndian(sector[48..], (ushort)Host);
        BinaryPrimitives.WriteUInt16LittleEndian(sector[50..], (ushort)Operations.Count);
        for (var i = 0; i < Operations.Count; i++)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(sector[(ListOffset + i * sizeof(ulong))..], Operations[i]);
        }
        SectorSeal.Close(sector);
    }

    /// <param name="record">Null unless the result is None.</param>
    public static RecordError TryParse(ReadOnlySpan<byte> sector, Guid pool, int host, out DecisionRecord? record)
    {
        record = null;
        if (SectorSeal.Check(sector, Magic, Version, pool) is not RecordError.None and var error)
        {
            return error;
        }
        if (BinaryPrimitives.ReadUInt16LittleEndian(sector[48..]) != host)
        {
            return RecordError.OtherPlace;
        }
        var operations = new ulong[BinaryPrimitives.ReadUInt16LittleEndian(sector[50..])];
        if (operations.Length > MostOperations)
        {
            return RecordError.BadField;
        }
        for (var i = 0; i < operations.Length; i++)
        {
            operations[i] = BinaryPrimitives.ReadUInt64LittleEndian(sector[(ListOffset + i * sizeof(ulong))..]);
        }
        record = new DecisionRecord(
            pool, host, BinaryPrimitives.ReadUInt64LittleEndian(sector[24..]), BinaryPrimitives.ReadUInt64LittleEndian(sector[16..]), [.. operations]);
        return RecordError.None;
    }
}

using System.Buffers.Binary;

namespace OvirtSpm.Formats.SpmVolume;

/// <summary>
/// The certificate of the pool's CA, which signs the certificates that hosts present to clients. Its private key is stored only on the
/// hosts.
/// </summary>
/// <remarks>
/// Little-endian, one sector, two copies.
/// <code>
///   0 u64 magic "SPMAUTH\n"   8 u32 version 1    12 u32 CRC-32C of the sector
///  16 u64 sequence number    24 u64 zero
///  32 16B pool uuid          48 u16 bytes of the certificate    50..63 zero
///  64 certificate, DER
/// </code>
/// </remarks>
/// <param name="Certificate">At most <see cref="MostBytes"/> of DER. The contents are not validated here.</param>
public sealed record AuthorityRecord(Guid Pool, ulong Sequence, byte[] Certificate) : ICopiedSector
{
    public const ulong Magic = 0x0A485455414D5053;
    public const uint Version = 1;
    public const int MostBytes = 448;

    private const int CertificateOffset = 64;

    /// <param name="sector">One sector, 512 or 4096 bytes.</param>
    public void Format(Span<byte> sector)
    {
        if (Certificate.Length is 0 or > MostBytes)
        {
            throw new InvalidOperationException($"a certificate of {Certificate.Length} bytes does not fit in the record");
        }

        SectorSeal.Open(sector, Magic, Version);
        BinaryPrimitives.WriteUInt64LittleEndian(sector[16..], Sequence);
        SectorSeal.WriteUuid(sector, 32, Pool);
        BinaryPrimitives.WriteUInt16LittleEndian(sector[48..], (ushort)Certificate.Length);
        Certificate.CopyTo(sector[CertificateOffset..]);
        SectorSeal.Close(sector);
    }

    /// <param name="sector">One sector of the device.</param>
    /// <param name="pool">The superblock's pool uuid.</param>
    /// <param name="record">Null unless the result is None.</param>
    public static RecordError TryParse(ReadOnlySpan<byte> sector, Guid pool, out AuthorityRecord? record)
    {
        record = null;
        var error = SectorSeal.Check(sector, Magic, Version, pool);
        if (error != RecordError.None)
        {
            return error;
        }

        var length = BinaryPrimitives.ReadUInt16LittleEndian(sector[48..]);
        if (length is 0 or > MostBytes)
        {
            return RecordError.BadField;
        }

        record = new AuthorityRecord(pool, BinaryPrimitives.ReadUInt64LittleEndian(sector[16..]), sector.Slice(CertificateOffset, length).ToArray());
        return RecordError.None;
    }
}

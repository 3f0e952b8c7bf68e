using System.Buffers.Binary;

namespace OvirtSpm.Formats.SpmVolume;

/// <summary>A grant: the role of remote clients that present a particular access token.</summary>
/// <remarks>
/// Only a hash of the secret is stored. The secret is 32 random bytes, so the hash needs no salt. Little-endian, one sector, two copies.
/// <code>
///   0 u64 magic "SPMGRNT\n"   8 u32 version 1    12 u32 CRC-32C of the sector
///  16 u64 sequence number    24 u64 zero
///  32 16B pool uuid
///  48 u16 number   50 u8 role (0 revoked)   51 u8 name bytes   52 u8 creator bytes   53..55 zero
///  56 i64 creation, Unix time   64 i64 expiry, Unix time, 0 never
///  72 32B SHA-256 of the secret
/// 104 64B name                 168 64B creator
/// 232 16B a mover's volume     248.. ignored, so that the record can grow
/// </code>
/// </remarks>
/// <param name="Number">The grant's number, 1 to <see cref="Most"/>.</param>
/// <param name="Role">Null if the grant was revoked. A record with an unknown role does not parse.</param>
/// <param name="Secret">The SHA-256 of the secret, as 64 hexadecimal digits.</param>
/// <param name="By">The name of the grant's creator.</param>
public sealed record GrantRecord(
    Guid Pool, int Number, ulong Sequence, GrantRole? Role, string Name, string Secret, DateTimeOffset Made, DateTimeOffset? Ends, string By) : ICopiedSector
{
    public const ulong Magic = 0x0A544E52474D5053;
    public const uint Version = 1;
    public const int Most = 250;
    public const int MostTextBytes = 64;

    private const int SecretOffset = 72;
    private const int SecretBytes = 32;
    private const int NameOffset = 104;
    private const int ByOffset = 168;
    private const int VolumeOffset = 232;

    /// <summary>The one volume that a mover may fetch; empty until it is chosen.</summary>
    public Guid Volume { get; init; }

    /// <summary>Whether the grant is revoked or expired, so that its number can be reused.</summary>
    public bool IsExpiredOrRevoked(DateTimeOffset now) => Role is null || Ends <= now;

    /// <returns>Why the record cannot be written, or null if it can.</returns>
    public string? Problem() =>
        Number is < 1 or > Most ? $"{Number} is not between 1 and {Most}"
        : Secret.Length != 2 * SecretBytes || !Secret.All(char.IsAsciiHexDigitUpper) ? "the secret's hash is not 64 hexadecimal digits"
        : Name.Length == 0 ? "it has no name"
        // These names have a special meaning in a URL path.
        : Name is "." or ".." ? $"'{Name}' is not a valid name"
        : SectorText.ProblemOf("name", Name, MostTextBytes, blanks: true) ?? SectorText.ProblemOf(
            "creator's name", By, MostTextBytes, blanks: true);

    /// <param name="sector">One sector, 512 or 4096 bytes.</param>
    /// <exception cref="InvalidOperationException">A value is invalid; check <see cref="Problem"/> first.</exception>
    public void Format(Span<byte> sector)
    {
        if (Problem() is { } problem)
        {
            throw new InvalidOperationException(problem);
        }

        SectorSeal.Open(sector, Magic, Version);
        BinaryPrimitives.WriteUInt64LittleEndian(sector[16..], Sequence);
        SectorSeal.WriteUuid(sector, 32, Pool);
        BinaryPrimitives.WriteUInt16LittleEndian(sector[48..], (ushort)Number);
        sector[50] = (byte)(Role ?? 0);
        sector[51] = (byte)SectorText.Encoding.GetBytes(Name, sector.Slice(NameOffset, MostTextBytes));
        sector[52] = (byte)SectorText.Encoding.GetBytes(By, sector.Slice(ByOffset, MostTextBytes));
        BinaryPrimitives.WriteInt64LittleEndian(sector[56..], Made.ToUnixTimeSeconds());
        BinaryPrimitives.WriteInt64LittleEndian(sector[64..], Ends?.ToUnixTimeSeconds() ?? 0);
        Convert.FromHexString(Secret).CopyTo(sector[SecretOffset..]);
        Volume.TryWriteBytes(sector[VolumeOffset..], bigEndian: true, out _);
        SectorSeal.Close(sector);
    }

    /// <param name="sector">One sector of the device.</param>
    /// <param name="pool">The superblock's pool uuid.</param>
    /// <param name="number">The number of the grant whose sector was read.</param>
    /// <param name="record">Null unless the result is None.</param>
    public static RecordError TryParse(ReadOnlySpan<byte> sector, Guid pool, int number, out GrantRecord? record)
    {
        record = null;
        var error = SectorSeal.Check(sector, Magic, Version, pool);
        if (error != RecordError.None)
        {
            return error;
        }

        if (BinaryPrimitives.ReadUInt16LittleEndian(sector[48..]) != number)
        {
            return RecordError.OtherPlace;
        }

        var role = (GrantRole)sector[50];
        var (made, ends) = (BinaryPrimitives.ReadInt64LittleEndian(sector[56..]), BinaryPrimitives.ReadInt64LittleEndian(sector[64..]));
        if ((role != 0 && !Enum.IsDefined(role)) || !IsTime(made) || !IsTime(ends)
            || !SectorText.TryRead(sector, NameOffset, sector[51], MostTextBytes, out var name) || !SectorText.TryRead(sector, ByOffset, sector[52], MostTextBytes, out var by))
        {
            return RecordError.BadField;
        }

        record = new GrantRecord(
            pool, number, BinaryPrimitives.ReadUInt64LittleEndian(sector[16..]), role == 0 ? null : role, name, Convert.ToHexString(sector.Slice(SecretOffset, SecretBytes)),
            DateTimeOffset.FromUnixTimeSeconds(made), ends == 0 ? null : DateTimeOffset.FromUnixTimeSeconds(ends), by)
        {
            Volume = new Guid(sector.Slice(VolumeOffset, 16), bigEndian: true),
        };
        return RecordError.None;
    }

    private static bool IsTime(long seconds) => seconds >= 0 && seconds <= DateTimeOffset.MaxValue.ToUnixTimeSeconds();
}

/// <summary>The role of a grant. The values are stored on disk.</summary>
public enum GrantRole : byte
{
    /// <summary>Reads metrics.</summary>
    Metrics = 1,

    /// <summary>Reads status and listings, but no disk contents.</summary>
    Viewer = 2,

    /// <summary>Manages volumes and guests, and so reads and writes every disk.</summary>
    Operator = 3,

    /// <summary>May do everything.</summary>
    Admin = 4,

    /// <summary>Fetches one volume, as another pool does during a move.</summary>
    Mover = 5,
}

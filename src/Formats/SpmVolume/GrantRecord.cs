using System.Buffers.Binary;

namespace OvirtSpm.Formats.SpmVolume;

/// <summary>What somebody on another machine may do who knows a secret.</summary>
/// <remarks>
/// The secret itself is never here. It is 32 random bytes, so its hash needs no salt and opens nothing. Little-endian, one sector, two copies.
/// <code>
///   0 u64 magic "SPMGRNT\n"   8 u32 version 1    12 u32 CRC-32C of the sector
///  16 u64 sequence number    24 u64 zero
///  32 16B pool uuid
///  48 u16 number   50 u8 role (0 none any more)   51 u8 name bytes   52 u8 maker bytes   53..55 zero
///  56 i64 made, unix seconds    64 i64 ends, unix seconds, 0 never
///  72 32B SHA-256 of the secret
/// 104 64B name                 168 64B who made it                 232.. not looked at, so that the record can grow
/// </code>
/// </remarks>
/// <param name="Number">1 to <see cref="Most"/>.</param>
/// <param name="Role">Null when it was taken back; a number that no version of this program has given a meaning yet counts as no role.</param>
/// <param name="Secret">Its SHA-256, 64 hexadecimal digits.</param>
/// <param name="By">Who made it.</param>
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

    /// <summary>It can be given to somebody else.</summary>
    public bool IsOver(DateTimeOffset now) => Role is null || Ends <= now;

    /// <returns>Why this cannot be written, for people; null when it can.</returns>
    public string? Problem() =>
        Number is < 1 or > Most ? $"{Number} is not between 1 and {Most}"
        : Secret.Length != 2 * SecretBytes || !Secret.All(char.IsAsciiHexDigitUpper) ? "the secret's hash is not 64 hexadecimal digits"
        : Name.Length == 0 ? "it has no name"
        // In an address they mean something else.
        : Name is "." or ".." ? $"'{Name}' is not a valid name"
        : SectorText.ProblemOf("name", Name, MostTextBytes, blanks: true) ?? SectorText.ProblemOf(
            "creator's name", By, MostTextBytes, blanks: true);

    /// <param name="sector">One sector, 512 or 4096 bytes.</param>
    /// <exception cref="InvalidOperationException">A value does not fit; ask <see cref="Problem"/> first.</exception>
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
        SectorSeal.Close(sector);
    }

    /// <param name="sector">One sector of the device.</param>
    /// <param name="pool">The superblock's pool uuid.</param>
    /// <param name="number">Whose sector was read.</param>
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
            DateTimeOffset.FromUnixTimeSeconds(made), ends == 0 ? null : DateTimeOffset.FromUnixTimeSeconds(ends), by);
        return RecordError.None;
    }

    private static bool IsTime(long seconds) => seconds >= 0 && seconds <= DateTimeOffset.MaxValue.ToUnixTimeSeconds();
}

/// <summary>Stored as this number.</summary>
public enum GrantRole : byte
{
    /// <summary>Reads metrics.</summary>
    Metrics = 1,

    /// <summary>Reads what is only told.</summary>
    Viewer = 2,

    /// <summary>Manages volumes and guests, and so reads and writes every disk.</summary>
    Operator = 3,

    /// <summary>May do everything.</summary>
    Admin = 4,

    /// <summary>Another pool, to which volumes go.</summary>
    Mover = 5,
}

using System.Buffers.Binary;

namespace OvirtSpm.Formats.SpmVolume;

/// <summary>A host's key fingerprint, messaging address and capabilities.</summary>
/// <remarks>
/// This is separate from the host record, which is full and which earlier releases reject if a reserved byte is set.
/// Little-endian, one sector, two copies written alternately; UUIDs as in RFC 9562, text UTF-8 padded with NUL.
/// <code>
///   0 u64 magic "SPMMEMB\n"   8 u32 version 1    12 u32 CRC-32C of the sector
///  16 u64 sequence number    24 u64 generation of the host id's lease
///  32 16B pool uuid          48 16B machine id
///  64 u16 host id   66 u16 state (1 member, 2 closed)   68 u32 flags (1 speaks TLS, 2 refuses plain HTTP, 1024 beats,
///     2048 has separate networks)
///  72 32B SHA-256 of the node key's SubjectPublicKeyInfo   104 32B the same for its next key, or zero
/// 136 u16 messaging port   138 u8 address bytes   139 u8 protocol (1)   140 u8 other hosts that it reaches   141..143 zero
/// 144 64B address            208.. ignored, so that the record can grow
/// </code>
/// R28 applies as for host records. Earlier releases have set the flags from 4 to 512, so these cannot get another meaning.
/// </remarks>
/// <param name="Host">The host id, 1 to 250.</param>
/// <param name="IsClosed">The membership is revoked: other hosts reject this key.</param>
/// <param name="Key">The SHA-256 of the node's public key, as 64 hexadecimal digits.</param>
/// <param name="NextKey">The hash of the key that the node is rotating to; empty if there is none.</param>
/// <param name="Address">The messaging IP address or host name; empty if the host accepts no messages.</param>
/// <param name="SpeaksTls">The host's API supports TLS, so other hosts connect to it only that way.</param>
/// <param name="RefusesPlain">The host answers other machines only over TLS.</param>
/// <param name="Reached">The number of other hosts that this host reports it can reach over the network.</param>
public sealed record MemberRecord(
    Guid Pool, int Host, ulong Generation, ulong Sequence, Guid MachineId, string Key, string Address, int Port, int Reached = 0,
    bool IsClosed = false, string NextKey = "", bool SpeaksTls = false, bool RefusesPlain = false) : IHostSector
{
    public const ulong Magic = 0x0A424D454D4D5053;
    public const uint Version = 1;
    public const int MostAddressBytes = 64;

    /// <summary>R58: this generation renews its host id every second from now on (flag 1024).</summary>
    public bool Beats { get; init; }

    /// <summary>R64: no single failure cuts the host off from both the storage and the other hosts (flag 2048).</summary>
    public bool HasSeparateNetworks { get; init; }

    private const uint BeatsFlag = 1024;
    private const uint SeparateNetworksFlag = 2048;
    private const ushort Member = 1;
    private const ushort Closed = 2;
    private const byte Protocol = 1;
    private const uint TlsFlag = 1;
    private const uint NoPlainFlag = 2;
    private const int KeyOffset = 72;
    private const int NextKeyOffset = 104;
    private const int KeyBytes = 32;
    private const int AddressOffset = 144;

    /// <returns>Why the record cannot be written, or null if it can.</returns>
    public string? Problem() =>
        !SpmLayout.IsHost(Host) ? $"host id {Host} is not between 1 and {SpmLayout.Hosts}"
        : Port is < 0 or > ushort.MaxValue || (Port == 0) != (Address.Length == 0)
            ? $"port {Port} is not valid with the address '{Address}'"
        : Reached is < 0 or > byte.MaxValue ? $"{Reached} is not a valid number of reachable hosts"
        : !IsKey(Key) || (NextKey.Length > 0 && !IsKey(NextKey)) ? "a key's hash is not 64 hexadecimal digits"
        : SectorText.ProblemOf("messaging address", Address, MostAddressBytes);

    /// <param name="sector">One sector, 512 or 4096 bytes.</param>
    /// <exception cref="InvalidOperationException">A value is invalid; check <see cref="Problem"/> first.</exception>
    public void Format(Span<byte> sector)
    {
        if (Problem() is { } problem)
        {
            throw new InvalidOperationException(problem);
        }

        HostSectorHeader.Write(sector, Magic, Version, this, Pool, MachineId);
        BinaryPrimitives.WriteUInt16LittleEndian(sector[64..], (ushort)Host);
        BinaryPrimitives.WriteUInt16LittleEndian(sector[66..], IsClosed ? Closed : Member);
        BinaryPrimitives.WriteUInt32LittleEndian(
            sector[68..], (SpeaksTls ? TlsFlag : 0) | (RefusesPlain ? NoPlainFlag : 0) | (Beats ? BeatsFlag : 0)
            | (HasSeparateNetworks ? SeparateNetworksFlag : 0));
        Convert.FromHexString(Key).CopyTo(sector[KeyOffset..]);
        Convert.FromHexString(NextKey).CopyTo(sector[NextKeyOffset..]);
        BinaryPrimitives.WriteUInt16LittleEndian(sector[136..], (ushort)Port);
        sector[138] = (byte)SectorText.Encoding.GetBytes(Address, sector.Slice(AddressOffset, MostAddressBytes));
        sector[139] = Protocol;
        sector[140] = (byte)Reached;
        SectorSeal.Close(sector);
    }

    /// <param name="sector">One sector of the device.</param>
    /// <param name="pool">The superblock's pool uuid.</param>
    /// <param name="host">The host id whose sector was read.</param>
    /// <param name="record">Null unless the result is None.</param>
    public static RecordError TryParse(ReadOnlySpan<byte> sector, Guid pool, int host, out MemberRecord? record)
    {
        record = null;
        var error = HostSectorHeader.Check(sector, Magic, Version, pool, host, hostOffset: 64);
        if (error != RecordError.None)
        {
            return error;
        }

        var state = BinaryPrimitives.ReadUInt16LittleEndian(sector[66..]);
        if (state is not (Member or Closed) || !SectorText.TryRead(sector, AddressOffset, sector[138], MostAddressBytes, out var address))
        {
            return RecordError.BadField;
        }

        var next = sector.Slice(NextKeyOffset, KeyBytes);
        // Ignore the address of an unknown messaging protocol.
        var (usableAddress, port) = sector[139] == Protocol ? (address, BinaryPrimitives.ReadUInt16LittleEndian(sector[136..])) : ("", 0);
        var flags = BinaryPrimitives.ReadUInt32LittleEndian(sector[68..]);
        var parsed = new MemberRecord(
            pool, host, BinaryPrimitives.ReadUInt64LittleEndian(sector[24..]), BinaryPrimitives.ReadUInt64LittleEndian(sector[16..]),
            SectorSeal.ReadUuid(sector, 48), Convert.ToHexString(sector.Slice(KeyOffset, KeyBytes)), usableAddress, port, sector[140],
            state == Closed,
            SectorSeal.IsZero(next) ? "" : Convert.ToHexString(next), (flags & TlsFlag) != 0, (flags & NoPlainFlag) != 0);
        if (parsed.Problem() is not null)
        {
            return RecordError.BadField;
        }

        record = parsed with { Beats = (flags & BeatsFlag) != 0, HasSeparateNetworks = (flags & SeparateNetworksFlag) != 0 };
        return RecordError.None;
    }

    private static bool IsKey(string text) => text.Length == 2 * KeyBytes && text.All(char.IsAsciiHexDigitUpper);
}

using System.Buffers.Binary;

namespace OvirtSpm.Formats.SpmVolume;

/// <summary>R34: the term sector. It names the newest term of a pool that has used quick takeover.</summary>
/// <remarks>
/// Little-endian, one sector, one copy. An invalid sector names no term.
/// <code>
///  0 u64 magic "SPMTERM\n"   8 u32 version 1   12 u32 CRC-32C of the sector
/// 16 u64 epoch              24 u64 expiry of the raised timeout, Unix time   32 16B pool uuid
/// 48 u8 open                49 u8 timeout, s                                 50.. ignored
/// </code>
/// </remarks>
/// <param name="IsOpen">The SPM renews its host id every second, and may be deposed.</param>
/// <param name="TimeoutSeconds">How long the SPM may go without a renewal before it is deposed.</param>
/// <param name="RaisedUntil">
/// The Unix time at which a raised timeout expires, or 0. It is advisory, so the hosts' wall clocks need not agree.
/// </param>
public sealed record TermRecord(
    Guid Pool, ulong Epoch, bool IsOpen, int TimeoutSeconds = TermRecord.MinTimeoutSeconds, long RaisedUntil = 0)
{
    public const int MinTimeoutSeconds = 3, MaxTimeoutSeconds = 24;

    private const ulong Magic = 0x0A4D5245544D5053;
    private const uint Version = 1;

    /// <summary>Doubles the timeout for an hour after a live SPM was deposed, and resets it when that hour has passed.</summary>
    public TermRecord WithTimeout(bool wasFalselySuspected, DateTimeOffset now)
    {
        var current = HasLapsed(now) ? this with { TimeoutSeconds = MinTimeoutSeconds, RaisedUntil = 0 } : this;
        return !wasFalselySuspected ? current : this with
        {
            TimeoutSeconds = Math.Min(2 * current.TimeoutSeconds, MaxTimeoutSeconds), RaisedUntil = now.AddHours(1).ToUnixTimeSeconds(),
        };
    }

    /// <summary>Whether a raised timeout has expired.</summary>
    public bool HasLapsed(DateTimeOffset now) => RaisedUntil != 0 && now.ToUnixTimeSeconds() >= RaisedUntil;

    public void Format(Span<byte> sector)
    {
        SectorSeal.Open(sector, Magic, Version);
        BinaryPrimitives.WriteUInt64LittleEndian(sector[16..], Epoch);
        BinaryPrimitives.WriteInt64LittleEndian(sector[24..], RaisedUntil);
        SectorSeal.WriteUuid(sector, 32, Pool);
        (sector[48], sector[49]) = (IsOpen ? (byte)1 : (byte)0, (byte)TimeoutSeconds);
        SectorSeal.Close(sector);
    }

    /// <param name="record">Null unless the result is None.</param>
    public static RecordError TryParse(ReadOnlySpan<byte> sector, Guid pool, out TermRecord? record)
    {
        var error = SectorSeal.Check(sector, Magic, Version, pool);
        record = error != RecordError.None ? null : new TermRecord(
            pool, BinaryPrimitives.ReadUInt64LittleEndian(sector[16..]), sector[48] == 1,
            Math.Max((int)sector[49], MinTimeoutSeconds), BinaryPrimitives.ReadInt64LittleEndian(sector[24..]));
        return error;
    }
}

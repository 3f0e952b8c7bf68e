using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Serialization;
using OvirtSpm.VolumeOps.Devices;

namespace OvirtSpm.Guests.Records;

/// <summary>The contents of a guest volume. H7: it has two halves, and a save replaces the older one.</summary>
/// <remarks>
/// Each half, little-endian; the half's number is the sequence modulo 2:
/// <code>
///  0 8B magic "SPMGUEST"    8 32B SHA-256 of all that follows    40 u32 version 1    44 u32 length    48 this record as JSON
/// </code>
/// </remarks>
/// <param name="Xml">The definition, as <see cref="PortableXml"/>.</param>
/// <param name="Revision">The number of changes to the XML, and its fingerprint.</param>
sealed record GuestRecord(string Xml, string Revision)
{
    public const int HalfBytes = GuestLabel.SizeBytes / 2;

    const int BlockBytes = 4096, HashOffset = 8, VersionOffset = 40, LengthOffset = 44, HeaderBytes = 48, Version = 1;

    /// <summary>Enough for most definitions, so that a half costs one request.</summary>
    const int FirstReadBytes = 4 * BlockBytes;

    public long Sequence { get; init; }

    /// <summary>H6: changes at each start. A migration passes it on.</summary>
    public Guid Run { get; init; }

    public string? Host { get; init; }

    public bool IsRunning { get; init; }

    /// <summary>H10: the ids of the open run's writable disks. Earlier releases drop them and the origins when they write.</summary>
    public IReadOnlyList<Guid>? RunDisks { get; init; }

    /// <summary>The <see cref="DownCause"/> of a guest that should run, and has no open run.</summary>
    public string? Down { get; init; }

    /// <summary><c>spm guest stop</c> was the last word. Unlike any other stop, this outlasts a boot of the guest's host.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsStopWanted { get; init; }

    /// <summary>That stop came from an evacuation. Earlier releases drop this, and the guest then stays off.</summary>
    public bool? AwaitsReturn { get; init; }

    /// <summary>H26: the guest's autostart.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool StartsAtBoot { get; init; }

    /// <summary>H32: the file or device on the last host that has data of the guest which the pool lacks.</summary>
    public string? Outside { get; init; }

    /// <summary>G7: where the last host has the guest's saved memory; see <see cref="MemoryState"/>.</summary>
    public string? Memory { get; init; }

    /// <summary>The host that has yet to delete discarded memory. Unlike <see cref="Memory"/>, this outlasts a run elsewhere.</summary>
    public string? DiscardsOn { get; init; }

    /// <summary>H32: the host whose directories and devices the definition means.</summary>
    public string? DeviceHost { get; init; }

    /// <inheritdoc cref="GuestSettingsRequest.Order"/>
    public int? Order { get; init; }

    /// <summary>The hosts that the user has chosen, or an empty list for all; see <see cref="Store.AllowedHosts"/>.</summary>
    public IReadOnlyList<string>? Hosts { get; init; }

    /// <inheritdoc cref="DefinitionReply.Home"/>
    public string? Home { get; init; }

    /// <summary>H34: the hosts whose libvirt has got a definition while the guest had no host. Only they can have edits.</summary>
    public IReadOnlyList<string>? DefinedOn { get; init; }

    /// <summary>H33: oldest first.</summary>
    public IReadOnlyList<StoredSnapshot>? Snapshots { get; init; }

    /// <summary>The command that completes the revert, rename or deletion for which <see cref="IsRollingBack"/> is set.</summary>
    public string? Unfinished { get; init; }

    /// <summary>H35: the operations that have the guest. They are stored from pool version 3 on.</summary>
    public IReadOnlyList<GuestClaim>? Claims { get; init; }

    /// <summary>H25: the recent attempts to restart the guest, oldest first. Earlier releases drop them, which is harmless.</summary>
    public IReadOnlyList<RestartAttempt>? Restarts { get; init; }

    /// <summary>The record is being copied to another domain or rolled back, so it must not change or start a guest.</summary>
    public bool IsMoving { get; init; }

    /// <summary>The guest's disks are being restored from a backup, reverted or deleted.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsRollingBack { get; init; }

    /// <summary>H11: the origins of the NVRAM and the TPM, as far as the definition does not supply them.</summary>
    public IReadOnlyDictionary<string, FirmwareOrigin>? Origin { get; init; }

    /// <summary>The compressed files of <see cref="FirmwareState"/>.</summary>
    public IReadOnlyDictionary<string, byte[]> Firmware { get; init; } = new Dictionary<string, byte[]>();

    static ReadOnlySpan<byte> Magic => "SPMGUEST"u8;

    /// <summary>Whether the guest should run.</summary>
    public bool IsWanted() => !IsStopWanted && (IsRunning || Down is not null);

    public bool IsSaved() => !IsRunning && (Memory is MemoryState.Managed or MemoryState.OwnFile || Down == DownCause.Saved);

    /// <summary>H25: a start by the pool would follow a failure, which the guest may have caused.</summary>
    public bool NeedsAttempt() => IsRunning || Down == DownCause.Crashed;

    /// <returns>The newer valid half, or null if neither is valid.</returns>
    public static async Task<GuestRecord?> ReadAsync(SegmentTable volume)
    {
        using var image = new VolumeImage(volume);
        return new[] { await ReadHalfAsync(image, 0), await ReadHalfAsync(image, HalfBytes) }.MaxBy(half => half?.Sequence);
    }

    public static GuestRecord? Parse(ReadOnlySpan<byte> half)
    {
        if (LengthOf(half) is not { } length || length > half.Length
            || !half[HashOffset..VersionOffset].SequenceEqual(SHA256.HashData(half[VersionOffset..length])))
        {
            return null;
        }
        try
        {
            return BinaryPrimitives.ReadInt32LittleEndian(half[VersionOffset..]) != Version
                ? throw Refusal.Unsupported("a later release has written this guest's definition. Upgrade this host.")
                : JsonSerializer.Deserialize<GuestRecord>(half[HeaderBytes..length], WireJson.Options)
                    is { Xml: not null, Revision: not null, Firmware: not null, Sequence: >= 0 } record ? record : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <exception cref="Refusal">The record does not fit in a half.</exception>
    public byte[] Format()
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(this, WireJson.Options);
        var length = HeaderBytes + json.Length;
        var half = length <= HalfBytes ? new byte[CowSizes.RoundUp(length, BlockBytes)] : throw Refusal.Invalid(
            $"the guest's definition and firmware state need {SizeText.Format(length)}, but the limit is {SizeText.Format(HalfBytes)}.");
        Magic.CopyTo(half);
        BinaryPrimitives.WriteInt32LittleEndian(half.AsSpan(VersionOffset), Version);
        BinaryPrimitives.WriteInt32LittleEndian(half.AsSpan(LengthOffset), length);
        json.CopyTo(half, HeaderBytes);
        SHA256.HashData(half.AsSpan(VersionOffset..length), half.AsSpan(HashOffset));
        return half;
    }

    public async Task WriteAsync(SegmentTable volume)
    {
        var rest = Format().AsMemory();
        foreach (var piece in volume.Locate(Sequence % 2 * HalfBytes, rest.Length))
        {
            await piece.Device.WriteDurableAsync(piece.DeviceOffsetBytes, rest[..(int)piece.LengthBytes]);
            rest = rest[(int)piece.LengthBytes..];
        }
    }

    static int? LengthOf(ReadOnlySpan<byte> half) => half.Length >= HeaderBytes && half.StartsWith(Magic)
        && BinaryPrimitives.ReadInt32LittleEndian(half[LengthOffset..]) is >= HeaderBytes and <= HalfBytes and var length ? length : null;

    static async Task<GuestRecord?> ReadHalfAsync(VolumeImage image, long offsetBytes)
    {
        if (offsetBytes + HalfBytes > image.SizeBytes)
        {
            return null;
        }
        var half = new byte[FirstReadBytes];
        await image.ReadAsync(offsetBytes, half);
        if (LengthOf(half) is > FirstReadBytes and var length)
        {
            await image.ReadAsync(offsetBytes, half = new byte[length]);
        }
        return Parse(half);
    }
}

using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using System.Text.Json;
using OvirtSpm.LvmMetadata;

namespace OvirtSpm.Storage.Block.Domain.Encryption;

/// <summary>The public facts in a LUKS header. It is the only place where a host sees what cryptsetup does on another host.</summary>
/// <remarks><code>
/// both    0 6B magic   6 u16 version (big-endian, like all numbers)   168 40B UUID as text, padded with zeros
/// LUKS1   104 u32 start of the data, in units of 512 bytes
/// LUKS2   8 u64 size of the header   4096 JSON, padded with zeros
/// </code>Source: the LUKS1 and LUKS2 on-disk format specifications.</remarks>
/// <param name="DataOffsetBytes">Where the encrypted data starts; null if the header does not tell.</param>
/// <param name="IsReencrypting">A re-encryption has begun, and has not completed.</param>
sealed record LuksHeader(long? DataOffsetBytes, bool IsReencrypting = false)
{
    const int VersionAt = 6, SizeAt = 8, PayloadAt = 104, UuidAt = 168, UuidBytes = 36, JsonAt = 4096;
    const int SmallestBytes = 16 << 10, LargestBytes = 4 << 20;

    static ReadOnlySpan<byte> Magic => [(byte)'L', (byte)'U', (byte)'K', (byte)'S', 0xba, 0xbe];

    /// <summary>Null if the header has no valid UUID.</summary>
    public Guid? Uuid { get; init; }

    /// <summary>What to tell a user who has specified a LUN with such a header.</summary>
    public static string LockedAdvice(string path) =>
        $"{path} is encrypted with LUKS, and is locked. Open it with {OpenCommand(path, "NAME")}, and use /dev/mapper/NAME instead";

    /// <exception cref="Refusal">The LUN begins with a LUKS header.</exception>
    public static async Task RefuseLockedAsync(ILun lun)
    {
        if (await ReadAsync(lun.Metadata) is not null)
        {
            throw Refusal.Conflict($"{LockedAdvice(lun.Path)}. Nothing was written.");
        }
    }

    public static string OpenCommand(string lun, string name) =>
        $"'cryptsetup open --key-file KEY --allow-discards {Shell.Word(lun)} {Shell.Word(name)}'";

    /// <returns>Null if the device does not begin with a LUKS header.</returns>
    public static async Task<LuksHeader?> ReadAsync(IPvArea device)
    {
        if (device.SizeBytes < SmallestBytes)
        {
            return null;
        }
        var bytes = new byte[SmallestBytes];
        await device.ReadAsync(0, bytes);
        if (!bytes.AsSpan().StartsWith(Magic))
        {
            return null;
        }
        Guid? uuid = Guid.TryParse(Encoding.ASCII.GetString(bytes, UuidAt, UuidBytes), out var parsed) ? parsed : null;
        if (BinaryPrimitives.ReadUInt16BigEndian(bytes.AsSpan(VersionAt)) == 1)
        {
            return new LuksHeader(BinaryPrimitives.ReadUInt32BigEndian(bytes.AsSpan(PayloadAt)) * 512L) { Uuid = uuid };
        }
        var sizeBytes = BinaryPrimitives.ReadInt64BigEndian(bytes.AsSpan(SizeAt));
        if (sizeBytes is > SmallestBytes and <= LargestBytes && sizeBytes % SmallestBytes == 0 && sizeBytes <= device.SizeBytes)
        {
            bytes = new byte[sizeBytes];
            await device.ReadAsync(0, bytes);
        }
        return Parse(bytes.AsMemory(JsonAt).TrimEnd((byte)0)) with { Uuid = uuid };
    }

    static LuksHeader Parse(ReadOnlyMemory<byte> json)
    {
        try
        {
            using var document = JsonDocument.Parse(json);
            var root = document.RootElement;
            var offset = root.GetProperty("segments").GetProperty("0").GetProperty("offset").GetString();
            var isReencrypting = root.GetProperty("config").TryGetProperty("requirements", out var requirements)
                && requirements.GetRawText().Contains("reencrypt", StringComparison.Ordinal);
            var isNumber = long.TryParse(offset, NumberStyles.None, CultureInfo.InvariantCulture, out var offsetBytes);
            return new LuksHeader(isNumber ? offsetBytes : null, isReencrypting);
        }
        catch (Exception unreadable) when (unreadable is JsonException or KeyNotFoundException or InvalidOperationException)
        {
            return new LuksHeader(DataOffsetBytes: null); // damaged, or being written
        }
    }
}

using System.Globalization;
using System.Text;
using OvirtSpm.Formats.Domain;

namespace OvirtSpm.Formats.Files;

/// <summary><c>dom_md/spm.conf</c>: a file domain's equivalent of our volume group tags.</summary>
/// <remarks><code>
/// SPM_EPOCH=7  SPM_IO_TIMEOUT=10  SPM_WATCHDOG_TIMEOUT=60     as <see cref="PoolTags"/>
/// SPM_OVERCOMMIT=300 …                                        as <see cref="SpaceTags"/>
/// SPM_CHECKSUM=1a2b3c4d                                       CRC-32C of all before it; the last line
/// </code>One line each, and a line that is not known stays.</remarks>
public sealed record PoolSettings(PoolTags Pool, SpaceTags Space)
{
    public const string FileName = "spm.conf";

    private const string ChecksumKey = "SPM_CHECKSUM=";

    /// <summary>Other lines, such as those of later releases, which are preserved.</summary>
    public EquatableList<string> Others { get; init; } = [];

    public byte[] ToBytes()
    {
        var text = string.Concat(Pool.ToTags().Concat(Space.ToTags()).Concat(Others).Select(line => line + "\n"));
        return Encoding.UTF8.GetBytes($"{text}{ChecksumKey}{Crc32C.Of(Encoding.UTF8.GetBytes(text)).ToString("x8", CultureInfo.InvariantCulture)}\n");
    }

    /// <param name="why">The error, as a clause such as "it has no checksum".</param>
    public static bool TryParse(ReadOnlySpan<byte> bytes, out PoolSettings settings, out string why)
    {
        settings = new PoolSettings(PoolTags.Default, SpaceTags.Default);
        var text = Encoding.UTF8.GetString(bytes).ReplaceLineEndings("\n");
        var end = text.LastIndexOf(ChecksumKey, StringComparison.Ordinal);
        if (end < 0)
        {
            why = "it has no checksum: part of it is missing";
            return false;
        }

        if (text[(end + ChecksumKey.Length)..].Trim() != Crc32C.Of(Encoding.UTF8.GetBytes(text[..end])).ToString("x8", CultureInfo.InvariantCulture))
        {
            why = "its checksum does not match: it was edited manually, or is damaged";
            return false;
        }

        string[] lines = [.. text[..end].Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)];
        if (!PoolTags.TryParse(lines, out var pool, out var where))
        {
            why = $"its line '{where}' is not valid";
            return false;
        }

        settings = new PoolSettings(pool, SpaceTags.Parse(lines)) { Others = new([.. lines.Where(line => !PoolTags.IsOurs(line))]) };
        why = "";
        return true;
    }
}

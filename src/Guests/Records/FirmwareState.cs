using System.IO.Compression;
using System.Security.Cryptography;

namespace OvirtSpm.Guests.Records;

/// <summary>A guest's UEFI variables and the files of its swtpm, by their names in an archive.</summary>
sealed class FirmwareState(IEnumerable<KeyValuePair<string, byte[]>> files)
{
    public const string Nvram = "nvram", Tpm = "tpm";

    /// <summary>The size of an NVRAM on ARM.</summary>
    public const int LargestFileBytes = 64 << 20;

    /// <summary>H9: no other name ever becomes part of a path.</summary>
    public static readonly string[] Names =
    [
        Nvram,
        .. from chip in new[] { "tpm2/tpm2", "tpm1.2/tpm" }
           from kind in new[] { "permall", "savestate", "volatilestate" }
           select $"{Tpm}/{chip}-00.{kind}",
    ];

    /// <summary>The parts that are exchanged separately.</summary>
    public static readonly string[] Parts = [Nvram, Tpm];

    public static FirmwareState Empty { get; } = new([]);

    public SortedDictionary<string, byte[]> Files { get; } =
        new(files.Where(file => Names.Contains(file.Key) && file.Value.Length > 0).ToDictionary(), StringComparer.Ordinal);

    public bool HasNvram => Files.ContainsKey(Nvram);

    public bool HasTpm => Files.Keys.Any(name => name.EndsWith(".permall", StringComparison.Ordinal));

    public bool IsEmpty => Files.Count == 0;

    public string Checksum => field ??= string.Concat(Files.Select(file => file.Key + Convert.ToHexString(SHA256.HashData(file.Value))));

    public static FirmwareState Of(GuestRecord record) => new(record.Firmware.ToDictionary(file => file.Key, file =>
    {
        using var packed = new GZipStream(new MemoryStream(file.Value), CompressionMode.Decompress);
        using var plain = new MemoryStream();
        packed.CopyTo(plain);
        return plain.ToArray();
    }));

    public static bool IsOf(string name, string part) => name.StartsWith(part, StringComparison.Ordinal);

    public static string Title(string part) => part == Nvram ? "UEFI variables" : "TPM state";

    public static string OriginName(string part) => part == Nvram ? "NVRAM template or format" : "TPM version";

    /// <summary>A TPM without its permanent state counts as empty.</summary>
    public FirmwareState Part(string part) => part == Tpm && !HasTpm ? Empty : new(Files.Where(file => IsOf(file.Key, part)));

    /// <summary>Takes these parts from another state.</summary>
    public FirmwareState With(IReadOnlyList<string> parts, FirmwareState other) =>
        new(Parts.SelectMany(part => (parts.Contains(part) ? other : this).Part(part).Files));

    public Dictionary<string, byte[]> Compress() => Files.ToDictionary(file => file.Key, file =>
    {
        using var packed = new MemoryStream();
        using (var packer = new GZipStream(packed, CompressionLevel.Optimal))
        {
            packer.Write(file.Value);
        }
        return packed.ToArray();
    });
}

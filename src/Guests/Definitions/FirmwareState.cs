using System.IO.Compression;
using System.Security.Cryptography;

namespace OvirtSpm.Guests.Definitions;

/// <summary>A guest's UEFI variables and the files of its swtpm, by their names in an archive.</summary>
sealed class FirmwareState(IEnumerable<KeyValuePair<string, byte[]>> files)
{
    public const string Nvram = "nvram", Tpm = "tpm/";

    /// <summary>The size of an NVRAM on ARM.</summary>
    public const int LargestFileBytes = 64 << 20;

    /// <summary>H9: no other name ever becomes part of a path.</summary>
    public static readonly string[] Names =
    [
        Nvram,
        .. from chip in new[] { "tpm2/tpm2", "tpm1.2/tpm" }
           from kind in new[] { "permall", "savestate", "volatilestate" }
           select $"{Tpm}{chip}-00.{kind}",
    ];

    public SortedDictionary<string, byte[]> Files { get; } =
        new(files.Where(file => Names.Contains(file.Key) && file.Value.Length > 0).ToDictionary(), StringComparer.Ordinal);

    public bool HasNvram => Files.ContainsKey(Nvram);

    public bool HasTpm => Files.Keys.Any(name => name.EndsWith(".permall", StringComparison.Ordinal));

    public string Checksum => field ??= string.Concat(Files.Select(file => file.Key + Convert.ToHexString(SHA256.HashData(file.Value))));

    public static FirmwareState Of(GuestRecord record) => new(record.Firmware.ToDictionary(file => file.Key, file =>
    {
        using var packed = new GZipStream(new MemoryStream(file.Value), CompressionMode.Decompress);
        using var plain = new MemoryStream();
        packed.CopyTo(plain);
        return plain.ToArray();
    }));

    /// <summary>Takes a missing NVRAM or TPM from an earlier state, because libvirt deletes both when a domain is undefined.</summary>
    public FirmwareState Over(FirmwareState earlier) => new(
        (HasNvram ? this : earlier).Files.Where(file => file.Key == Nvram)
        .Concat((HasTpm ? this : earlier).Files.Where(file => file.Key != Nvram)));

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

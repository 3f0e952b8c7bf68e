using System.Security.Cryptography;
using System.Text.RegularExpressions;

namespace OvirtSpm.SpmNode.Imports;

/// <summary>The expected digest of a file as it is published, before any decompression.</summary>
sealed partial record Checksum(string Hex)
{
    const int LongestListBytes = 4 << 20;

    /// <remarks>SHA-1 occurs only in the manifests of OVAs.</remarks>
    public HashAlgorithmName Algorithm =>
        Hex.Length switch { 40 => HashAlgorithmName.SHA1, 64 => HashAlgorithmName.SHA256, _ => HashAlgorithmName.SHA512 };

    /// <param name="typed">A digest, or the address or path of a list such as SHA256SUMS.</param>
    /// <param name="file">The name to look for in a list.</param>
    public static async Task<Checksum> ResolveAsync(string typed, string file, CancellationToken stop)
    {
        if (Typed().Match(typed.Trim()) is { Success: true } digest)
        {
            return new Checksum(digest.Groups["hex"].Value.ToLowerInvariant());
        }
        var download = WebDownload.AddressOf(typed) is { } address ? new WebDownload(address) : null;
        await using var list = download ?? (File.Exists(typed) ? (Stream)File.OpenRead(typed) : throw Refusal.Invalid(
            $"--checksum takes sha256: and 64 hex digits, sha512: and 128, or the address or path of a checksum file, not '{typed}'."));
        await (download?.OpenAsync(stop) ?? Task.CompletedTask);
        return await FindAsync(list, file, stop) is { Hex.Length: >= 64 } found ? found : throw Refusal.NotFound(
            $"{download?.Name ?? typed} has no SHA-256 or SHA-512 checksum for '{file}'. Check that it is the list for this image, "
            + "or specify the checksum itself.");
    }

    /// <summary>Reads the GNU, BSD and OVF formats, or a digest alone. Other lines, such as a signature, are ignored.</summary>
    public static async Task<Checksum?> FindAsync(Stream list, string file, CancellationToken stop)
    {
        var bytes = new byte[LongestListBytes];
        var length = await list.ReadAtLeastAsync(bytes, bytes.Length, throwOnEndOfStream: false, stop);
        using var reader = new StreamReader(new MemoryStream(bytes, 0, length));
        var lines = (await reader.ReadToEndAsync(stop)).Split(['\r', '\n'], StringSplitOptions.TrimEntries)
            .Select(line => Line().Match(line)).Where(line => line.Groups["hex"].Length is 40 or 64 or 128)
            .Select(line => (Name: line.Groups["name"].Value.Split('/', '\\')[^1], Hex: line.Groups["hex"].Value.ToLowerInvariant()))
            .ToList();
        var digests = lines.Where(line => line.Name == file || lines is [("" or "-", _)]).Select(line => line.Hex).Distinct();
        return digests.GroupBy(hex => hex.Length).MaxBy(same => same.Key)?.ToList() switch
        {
            null => null,
            [var only] => new Checksum(only),
            _ => throw Refusal.Invalid($"the checksum file has different checksums for '{file}'. Specify the right one with --checksum."),
        };
    }

    public void Verify(string name, byte[] digest)
    {
        if (Convert.ToHexStringLower(digest) is var actual && actual != Hex)
        {
            throw Refusal.Damaged($"{name} has the checksum {actual}, but {Hex} was expected. Nothing was imported. "
                + "Check that the checksum is for this version of the file, as it is published, and download it again.");
        }
    }

    [GeneratedRegex(@"^((sha-?256\s*[:=]\s*)?(?<hex>[0-9a-f]{64})|(sha-?512\s*[:=]\s*)?(?<hex>[0-9a-f]{128}))$", RegexOptions.IgnoreCase)]
    private static partial Regex Typed();

    [GeneratedRegex(@"^((?<hex>[0-9a-f]+)(\s+\*?(?<name>.+))?|SHA(2?-)?\d+\s*\((?<name>.+)\)\s*=\s*(?<hex>[0-9a-f]+))$",
        RegexOptions.IgnoreCase)]
    private static partial Regex Line();
}

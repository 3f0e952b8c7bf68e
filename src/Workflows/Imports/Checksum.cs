using System.Security.Cryptography;
using System.Text.RegularExpressions;

namespace OvirtSpm.Workflows.Imports;

/// <summary>The expected digest of a file as it is published, before any decompression.</summary>
sealed partial record Checksum(string Hex)
{
    const int LongestListBytes = 4 << 20;

    /// <remarks>SHA-1 occurs only in the manifests of OVAs.</remarks>
    public HashAlgorithmName Algorithm =>
        Hex.Length switch { 40 => HashAlgorithmName.SHA1, 64 => HashAlgorithmName.SHA256, _ => HashAlgorithmName.SHA512 };

    /// <param name="typed">A digest, or the address or path of a list such as SHA256SUMS.</param>
    /// <param name="file">The path to look for in a list.</param>
    public static async Task<Checksum> ResolveAsync(string typed, string file, CancellationToken stop)
    {
        if (Typed().Match(typed.Trim()) is { Success: true } digest)
        {
            return new Checksum(digest.Groups["hex"].Value.ToLowerInvariant());
        }
        var download = WebDownload.AddressOf(typed) is { } address ? new WebDownload(address) : null;
        await using var list = download ?? (File.Exists(typed) ? (Stream)File.OpenRead(typed) : throw Refusal.Invalid(
            "--checksum takes sha256: and 64 hex digits, sha512: and 128, or the address or path of a checksum file, "
            + $"not '{WebDownload.Redact(typed)}'."));
        await (download?.OpenAsync(stop) ?? Task.CompletedTask);
        return await FindAsync(list, file, stop, acceptsOnlyEntry: true) is { Hex.Length: >= 64 } found ? found : throw Refusal.NotFound(
            $"{download?.Name ?? typed} has no SHA-256 or SHA-512 checksum for '{Path.GetFileName(file)}'. "
            + "Check that it is the list for this image, or specify the checksum itself.");
    }

    /// <summary>Reads the GNU, BSD and OVF formats, or a digest alone. Other lines, such as a signature, are ignored.</summary>
    /// <param name="acceptsOnlyEntry">
    /// If the list has only one file, accept it under any name: it may be listed under a build's name, while the URL has a permanent one.
    /// </param>
    public static async Task<Checksum?> FindAsync(Stream list, string file, CancellationToken stop, bool acceptsOnlyEntry = false)
    {
        var bytes = new byte[LongestListBytes];
        var length = await list.ReadAtLeastAsync(bytes, bytes.Length, throwOnEndOfStream: false, stop);
        using var reader = new StreamReader(new MemoryStream(bytes, 0, length));
        var entries = EntriesOf(await reader.ReadToEndAsync(stop)).ToList();
        var isSingle = entries.Select(entry => entry.Name).Distinct().ToList() is [var name] && (acceptsOnlyEntry || name is "" or "-");
        var best = entries.GroupBy(entry => isSingle ? 1 : Similarity(entry.Name, file), entry => entry.Hex)
            .Where(same => same.Key > 0).MaxBy(same => same.Key);
        return best?.Distinct().GroupBy(hex => hex.Length).MaxBy(same => same.Key)?.ToList() switch
        {
            null => null,
            [var only] => new Checksum(only),
            _ => throw Refusal.Invalid(
                $"the checksum file has different checksums for '{Path.GetFileName(file)}'. Specify the right one with --checksum."),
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

    static IEnumerable<(string Name, string Hex)> EntriesOf(string text)
    {
        // Only a heading tells BLAKE2B or SHA-3 from a SHA-2 digest of the same length.
        var isKnown = true;
        foreach (var line in text.Split(['\r', '\n'], StringSplitOptions.TrimEntries))
        {
            if (Heading().Match(line) is { Success: true } heading)
            {
                isKnown = heading.Groups["known"].Success;
            }
            else if (isKnown && Line().Match(line).Groups is var groups && groups["hex"].Length is 40 or 64 or 128)
            {
                yield return (groups["name"].Value, groups["hex"].Value.ToLowerInvariant());
            }
        }
    }

    /// <returns>
    /// A score for how well a list entry matches the file's path: 0 for another file, and higher the more trailing components agree.
    /// </returns>
    static int Similarity(string entry, string file)
    {
        static string[] Parts(string path) => [.. Uri.UnescapeDataString(path).Split('/', '\\').Where(part => part != ".").Reverse()];
        var (listed, wanted) = (Parts(entry), Parts(file));
        var common = listed.Zip(wanted).TakeWhile(pair => pair.First == pair.Second).Count();
        return common > 0 ? 2 * common + (common == listed.Length ? 1 : 0)
            : string.Equals(listed.FirstOrDefault(), wanted.FirstOrDefault(), StringComparison.OrdinalIgnoreCase) ? 1 : 0;
    }

    [GeneratedRegex(@"^#+\s*((?<known>SHA-?(1|256|512))|BLAKE\w+|SHA3[-_]\d+|WHIRLPOOL|RMD160|STREEBOG\d+)\b", RegexOptions.IgnoreCase)]
    private static partial Regex Heading();

    [GeneratedRegex(@"^((sha-?256\s*[:=]\s*)?(?<hex>[0-9a-f]{64})|(sha-?512\s*[:=]\s*)?(?<hex>[0-9a-f]{128}))$", RegexOptions.IgnoreCase)]
    private static partial Regex Typed();

    [GeneratedRegex(@"^((?<hex>[0-9a-f]+)(\s+\*?(?<name>.+))?|SHA(2?-)?\d+\s*\((?<name>.+)\)\s*=\s*(?<hex>[0-9a-f]+))$",
        RegexOptions.IgnoreCase)]
    private static partial Regex Line();
}

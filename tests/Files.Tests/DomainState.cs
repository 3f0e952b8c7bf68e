using System.Text;

namespace OvirtSpm.Files.Tests;

/// <summary>What a domain's directory says and holds, read without a line of the program's: texts by their keys, contents through the chain of parents.</summary>
static class DomainState
{
    static readonly string[] keys = ["CAP", "DESCRIPTION", "FORMAT", "LEGALITY", "PUUID", "VOLTYPE"];

    /// <returns>One line for each volume; two domains with the same lines have the same disks.</returns>
    public static string Of(string domain)
    {
        var texts = Directory.EnumerateFiles(Path.Combine(domain, "images"), "*.meta", SearchOption.AllDirectories)
            .Select(path => (Name: Path.GetFileNameWithoutExtension(path), Folder: Path.GetDirectoryName(path)!, Text: Parse(path)))
            .Where(volume => Path.GetFileName(volume.Folder) == volume.Text["IMAGE"]).ToDictionary(volume => volume.Name);
        var state = new StringBuilder();
        foreach (var (name, volume) in texts.OrderBy(one => one.Key, StringComparer.Ordinal))
        {
            state.Append(name).Append(' ').AppendJoin(' ', keys.Select(key => $"{key}={volume.Text[key]}")).Append(" reads ");
            var cells = new byte[CellImager.Count];
            for (var at = name; at != $"{Guid.Empty}"; at = texts[at].Text["PUUID"])
            {
                var block = new byte[CellImager.Cells + CellImager.Count];
                // QEMU finds the file below in the folder of the one above.
                using var file = File.Open(Path.Combine(volume.Folder, at), FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
                file.ReadAtLeast(block, block.Length, throwOnEndOfStream: false);
                var below = texts[at].Text["FORMAT"] == "COW" ? new Guid(block.AsSpan(0, 16)) : Guid.Empty;
                Assert.Equal(texts[at].Text["PUUID"], $"{below}");
                cells = [.. cells.Select((cell, index) => cell > 0 ? cell : block[CellImager.Cells + index])];
            }
            state.AppendLine(string.Join(',', cells));
        }
        return state.ToString();
    }

    /// <returns>Every name in the domain that is not explained by a text, each with its place.</returns>
    public static IEnumerable<string> Leftovers(string domain, ulong epoch)
    {
        foreach (var folder in Directory.EnumerateDirectories(Path.Combine(domain, "images")))
        {
            var names = Directory.EnumerateFileSystemEntries(folder).Select(path => Path.GetFileName(path)!).ToHashSet();
            if (names.Count == 0)
            {
                yield return folder;
            }
            foreach (var name in names.Where(name => !names.Contains(name[..Math.Min(name.Length, 36)] + ".meta")))
            {
                yield return $"{folder}/{name}";
            }
        }
        foreach (var entry in Directory.EnumerateFileSystemEntries(Path.Combine(domain, "dom_md/spm.d"))
            .Where(entry => Path.GetFileName(entry) is not ("use" or "reserve")))
        {
            if (Path.GetFileName(entry) != $"{epoch}" || Directory.EnumerateFileSystemEntries(entry).Any())
            {
                yield return entry;
            }
        }
        foreach (var entry in Directory.EnumerateFiles(Path.Combine(domain, "dom_md/spm.d/use")))
        {
            yield return entry;
        }
    }

    /// <returns>Every name in the domain with the text of those that are texts: what a late step must not change.</returns>
    public static string Names(string domain) => string.Join('\n', Directory.EnumerateFileSystemEntries(domain, "*", SearchOption.AllDirectories)
        .Where(path => !path.Contains("/spm.d/use/", StringComparison.Ordinal)).Order(StringComparer.Ordinal)
        .Select(path => path[domain.Length..] + (Path.GetExtension(path) is ".meta" or ".conf" || path.EndsWith("/metadata", StringComparison.Ordinal) ? " " + File.ReadAllText(path).ReplaceLineEndings(" ") : "")));

    static Dictionary<string, string> Parse(string path) =>
        File.ReadLines(path).Where(line => line.Contains('=')).ToDictionary(line => line[..line.IndexOf('=')], line => line[(line.IndexOf('=') + 1)..]);
}

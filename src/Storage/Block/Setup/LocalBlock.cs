using System.Text;

namespace OvirtSpm.Storage.Block.Setup;

/// <summary>
/// The block that <c>spm host setup</c> manages in <c>lvmlocal.conf</c>, between two markers. The rest of the file is left unchanged.
/// </summary>
/// <param name="Before">The text before the block.</param>
/// <param name="Lines">The block's lines, including the markers; empty if there is no block.</param>
/// <param name="After">The text after the block.</param>
/// <param name="OwnsNewLine">A newline was added to terminate the line before the block, and is removed with it.</param>
sealed record LocalBlock(string Before, IReadOnlyList<string> Lines, string After, bool OwnsNewLine)
{
    const string Begin = "# spm host setup: begin", End = "# spm host setup: end", Ours = " # spm", NoNewLine = " (the line before this one had no end)";

    /// <summary>The file's text without the block.</summary>
    public string Rest => (OwnsNewLine ? Before[..^1] : Before) + After;

    /// <summary>The patterns that <c>spm host setup</c> added, excluding those copied from lvm.conf.</summary>
    public IEnumerable<string> Patterns => Lines.Where(line => line.EndsWith(Ours, StringComparison.Ordinal)).Select(line => line.Trim().Split('"')[1]);

    public string Text => Before + string.Concat(Lines.Select(line => line + "\n")) + After;

    /// <exception cref="Refusal">One marker is missing, or the markers are misplaced.</exception>
    public static LocalBlock Find(byte[]? file)
    {
        // Latin-1 round-trips every byte unchanged.
        var text = Encoding.Latin1.GetString(file ?? []);
        var (begin, end) = (text.IndexOf(Begin, StringComparison.Ordinal), text.IndexOf(End, StringComparison.Ordinal));
        if (begin < 0 && end < 0)
        {
            return new LocalBlock(text, [], "", false);
        }
        var after = end < 0 ? -1 : text.IndexOf('\n', end) + 1;
        if (begin < 0 || end < begin || after == 0 || (begin > 0 && text[begin - 1] != '\n'))
        {
            throw Refusal.Conflict($"lvmlocal.conf: the lines between '{Begin}' and '{End}' were edited manually. "
                + "Remove both markers and the lines between them, then try again.");
        }
        var lines = text[begin..(after - 1)].Split('\n');
        return new LocalBlock(text[..begin], lines, text[after..], lines[0].EndsWith(NoNewLine, StringComparison.Ordinal));
    }

    /// <param name="others">The patterns of lvm.conf, which are repeated because this block overrides that setting.</param>
    public LocalBlock With(IEnumerable<string> ours, IReadOnlyList<string> others)
    {
        var owns = Lines.Count > 0 ? OwnsNewLine : Before.Length > 0 && !Before.EndsWith('\n');
        List<string> lines =
        [
            Begin + (owns ? NoNewLine : ""),
            "# lvm2 leaves these LUNs closed. 'spm host setup --undo' takes these lines away. Behind ours: what lvm.conf says itself.",
            "devices/global_filter = [",
            .. ours.Select(pattern => $"\t\"{pattern}\",{Ours}"),
            .. others.Select(pattern => $"\t\"{pattern.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal)}\","),
            "]",
            End,
        ];
        var last = lines.FindLastIndex(line => line.StartsWith('\t'));
        lines[last] = lines[last].Replace("\",", "\"", StringComparison.Ordinal);
        return new LocalBlock(Lines.Count == 0 && owns ? Before + "\n" : Before, lines, After, owns);
    }
}

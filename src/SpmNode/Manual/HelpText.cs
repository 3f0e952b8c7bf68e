using System.CommandLine;

namespace OvirtSpm.SpmNode.Manual;

/// <summary>The parsed output of <c>--help</c>.</summary>
/// <param name="Sections">The lines under each heading, such as <c>Usage</c> or <c>Options</c>.</param>
sealed record HelpText(IReadOnlyDictionary<string, IReadOnlyList<HelpText.Line>> Sections)
{
    /// <param name="Term">The left column, or the whole line.</param>
    /// <param name="Text">The right column, or an empty string.</param>
    public sealed record Line(string Term, string Text);

    public IReadOnlyList<Line> this[string heading] => Sections.GetValueOrDefault(heading, []);

    /// <param name="root">The root command, which is invoked with <c>--help</c> to produce the text.</param>
    public static HelpText Of(Command root, Verb verb)
    {
        using var printed = new StringWriter();
        root.Parse([.. verb.Name.Split(' ')[1..], "--help"]).Invoke(new InvocationConfiguration { Output = printed });
        var sections = new Dictionary<string, IReadOnlyList<Line>>();
        var lines = new List<Line>();
        foreach (var line in printed.ToString().ReplaceLineEndings("\n").Split('\n'))
        {
            if (line.StartsWith(' '))
            {
                var columns = line.Trim().Split("  ", 2, StringSplitOptions.TrimEntries);
                lines.Add(new Line(columns[0], columns.Length > 1 ? columns[1] : ""));
            }
            else if (line.TrimEnd() is [.. var heading, ':'])
            {
                sections[heading] = lines = [];
            }
        }
        return new HelpText(sections);
    }
}

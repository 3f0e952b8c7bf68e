using System.Text.RegularExpressions;
using OvirtSpm.EndToEnd.Manual;

namespace OvirtSpm.EndToEnd;

/// <summary>The code blocks of the manual, for tests that run them.</summary>
static class ManualSection
{
    /// <param name="heading">The text of a second-level heading; null for the whole page.</param>
    public static List<string> Blocks(string page, string? heading = null)
    {
        var text = File.ReadAllText(Clone.At($"docs/{page}"));
        if (heading is not null)
        {
            text = Assert.Single(text.Split("\n## "), section => section.StartsWith($"{heading}\n", StringComparison.Ordinal));
        }
        // The first line of a block names its language.
        return [.. text.Split("```").Where((_, index) => index % 2 == 1).Select(block => block.Split('\n', 2)[1].TrimEnd())];
    }

    /// <summary>The commands that follow a prompt, in their order.</summary>
    public static List<Example> Examples(string page, string? heading = null) =>
    [
        .. Blocks(page, heading).SelectMany(block => Regex.Split(block, @"^\$ ", RegexOptions.Multiline).Skip(1)).Select(Example.Parse),
    ];

    /// <summary>The commands that lead from a LUN to a protected guest, without their comments.</summary>
    public static List<string> ReadmeCommands()
    {
        var section = File.ReadAllText(Clone.At("README.md")).Split("\n## From a LUN to a protected guest\n")[1];
        var lines = Regex.Split(section.Split("```")[1].Trim(), @"(?<!\\)\n");
        return [.. lines.Select(line => Example.Parse(line).Command)];
    }

    public static string Script(string page, string heading) =>
        string.Join('\n', Examples(page, heading).Select(example => example.Command));
}

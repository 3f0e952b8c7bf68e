using System.Text.RegularExpressions;

namespace OvirtSpm.EndToEnd.Manual;

/// <summary>One command of the manual, with its comment and the output that is shown below it.</summary>
sealed record Example(string Command, string Comment, string Shown)
{
    public static Example Parse(string text)
    {
        var lines = Regex.Replace(text, @"\\\n *", "").Split('\n', 2);
        var parts = lines[0].Split(" # ", 2, StringSplitOptions.TrimEntries);
        return new Example(parts[0], parts.ElementAtOrDefault(1) ?? "", lines.ElementAtOrDefault(1) ?? "");
    }

    /// <summary>Asserts that the output has the shown words in their order. Numbers, units and paths differ from run to run.</summary>
    public void AssertShows(string output)
    {
        var printed = Words(output).ToList();
        var next = 0;
        foreach (var word in Words(Shown))
        {
            next = printed.IndexOf(word, next) + 1;
            Assert.True(next > 0, $"'{Command}' does not print '{word}' where the manual shows it.\nShown:\n{Shown}\nPrinted:\n{output}");
        }
    }

    static IEnumerable<string> Words(string text) => Regex.Split(text, @"\s+").Where(word => Regex.IsMatch(word, "[A-Za-z]{2}"))
        .Where(word => !Regex.IsMatch(word, @"[\d/]|^[KMGT]iB|^ms\b"));
}

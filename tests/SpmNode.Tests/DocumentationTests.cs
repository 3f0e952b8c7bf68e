using System.Text.RegularExpressions;
using OvirtSpm.SpmNode.Tests.Surface;

namespace OvirtSpm.SpmNode.Tests;

public sealed class DocumentationTests
{
    [Fact]
    public void Every_link_and_anchor_resolves()
    {
        var broken = new[] { "docs", "src", "tests", "integrations" }.SelectMany(folder => FilesIn(folder, "*.md"))
            .Concat(Directory.GetFiles(Clone.Root, "*.md")).SelectMany(MarkdownLinks.Broken).ToList();
        Assert.True(broken.Count == 0, string.Join('\n', broken));
    }

    /// <summary>The page quotes a message as bold code, with an ellipsis for each variable part.</summary>
    [Fact]
    public void Every_message_on_the_troubleshooting_page_is_in_the_source()
    {
        var source = Regex.Replace(string.Concat(FilesIn("src", "*.cs").Select(File.ReadAllText)), @"""\s*\+\s*\$?""", "");
        var parts = Regex.Matches(File.ReadAllText(Clone.At("docs/reference/troubleshooting.md")), @"\*\*`([^`]+)`\*\*")
            .SelectMany(message => message.Groups[1].Value.Split('…', StringSplitOptions.TrimEntries)).ToList();
        Assert.NotEmpty(parts);
        Assert.All(parts, part => Assert.True(source.Contains(part, StringComparison.Ordinal), $"No message contains '{part}'."));
    }

    static IEnumerable<string> FilesIn(string folder, string pattern) =>
        Directory.EnumerateFiles(Clone.At(folder), pattern, SearchOption.AllDirectories)
            .Where(path => !Regex.IsMatch(Path.GetRelativePath(Clone.Root, path), "/(bin|obj)/"));
}

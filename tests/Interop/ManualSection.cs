namespace OvirtSpm.Interop;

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
}

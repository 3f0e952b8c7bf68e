namespace OvirtSpm.EndToEnd.Released.Transcripts;

/// <summary>An entry of <c>differences.txt</c>. It covers each difference of that line whose description begins with its own.</summary>
sealed record AcceptedDifference(string Line, string Beginning)
{
    public static List<AcceptedDifference> ReadAll()
    {
        var paragraphs = File.ReadAllText(Transcript.PathOf("differences.txt")).Split("\n\n");
        return [.. paragraphs.SelectMany(Parse)];
    }

    public bool Covers(Difference difference) =>
        difference.Line == Line && difference.What.StartsWith(Beginning, StringComparison.Ordinal);

    static IEnumerable<AcceptedDifference> Parse(string paragraph)
    {
        Assert.True(paragraph.StartsWith("# ", StringComparison.Ordinal), $"This entry does not begin with its reason:\n{paragraph}");
        var line = "";
        foreach (var text in paragraph.Split('\n', StringSplitOptions.RemoveEmptyEntries).Where(text => text[0] != '#'))
        {
            if (text[0] != ' ')
            {
                line = text["$ ".Length..];
                continue;
            }
            yield return new AcceptedDifference(line, text.Trim());
        }
    }
}

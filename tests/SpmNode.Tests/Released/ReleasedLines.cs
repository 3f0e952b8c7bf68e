namespace OvirtSpm.SpmNode.Tests.Released;

/// <summary>What the last release showed to the outside. <c>tests/Shared/Fixtures/released/README.md</c> describes each file.</summary>
static class ReleasedLines
{
    const string Folder = "tests/Shared/Fixtures/released";

    public static string PathOf(string file) => Clone.At($"{Folder}/1.5.0/{file}");

    public static IReadOnlyList<string> Of(string file) => StillOffered(File.ReadLines(PathOf(file)));

    /// <summary>The lines that <c>withdrawn.txt</c> does not list.</summary>
    public static IReadOnlyList<string> StillOffered(IEnumerable<string> released)
    {
        var lines = released.Except(File.ReadLines(Clone.At($"{Folder}/withdrawn.txt"))).Where(line => line.Length > 0).ToList();
        Assert.NotEmpty(lines);
        return lines;
    }

    /// <param name="broken">What is gone or different, one line each.</param>
    public static void AssertKept(string what, IEnumerable<string> broken)
    {
        var lines = string.Join('\n', broken);
        Assert.True(lines.Length == 0, $"{what} of the last release must go on working. Bring back, beside what replaces it:\n{lines}");
    }
}

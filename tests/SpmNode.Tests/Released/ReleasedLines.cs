namespace OvirtSpm.SpmNode.Tests.Released;

/// <summary>What earlier releases showed to the outside; <c>tests/Shared/Fixtures/released/README.md</c> says how each file was written.</summary>
static class ReleasedLines
{
    public static IReadOnlyList<string> Of(string file)
    {
        static string[] Read(string name) => File.ReadAllLines(Path.Combine(AppContext.BaseDirectory, "Fixtures", "released", name));
        var lines = Read(file).Except(Read("withdrawn.txt")).Where(line => line.Length > 0).ToList();
        Assert.NotEmpty(lines);
        return lines;
    }

    /// <param name="broken">What is gone or different, one line each.</param>
    public static void AssertKept(string what, IEnumerable<string> broken)
    {
        var lines = string.Join('\n', broken);
        Assert.True(lines.Length == 0, $"{what} of a release must go on working. Bring back, beside what replaces it:\n{lines}");
    }
}

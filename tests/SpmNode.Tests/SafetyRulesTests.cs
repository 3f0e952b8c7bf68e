using System.Text.RegularExpressions;

namespace OvirtSpm.SpmNode.Tests;

/// A comment may cite the guarantees (S, L) and rules (R, F, G, H) in docs/, and the checkers (C) in the simulation's README.
public partial class SafetyRulesTests
{
    const string Page = "docs/internals/rules*.md";

    static readonly string Root = Clone.Root;

    static readonly string Text = string.Concat(Directory.GetFiles(Root, Page).Select(File.ReadAllText));

    [Fact]
    public void Every_rule_that_a_comment_cites_has_a_heading()
    {
        var known = Headings();
        var unknown = Citations().Where(cited => !known.Contains(cited.Rule)).Select(cited => $"{cited.Place}: {cited.Rule}").ToList();
        Assert.True(unknown.Count == 0, $"{Page} has no heading for these. Correct the number, or state the rule there.\n{string.Join('\n', unknown)}");
    }

    [Fact]
    public void Every_heading_is_cited_by_a_comment()
    {
        var unused = Headings().Except(Citations().Select(cited => cited.Rule)).ToList();
        Assert.True(unused.Count == 0, $"{string.Join(", ", unused)}: no comment cites what {Page} states. Name the rule at the line that keeps it, or take it out of the page.");
    }

    [Fact]
    public void Every_test_that_the_page_names_exists()
    {
        var (page, tests) = (Text, Sources("tests").Select(File.ReadAllText).ToList());
        var missing = NamedTest().Matches(page)
            .Where(named => !tests.Exists(text => text.Contains($"class {named.Groups[1]}") && text.Contains($" {named.Groups[2]}(")))
            .Select(named => named.Value).ToList();
        Assert.NotEmpty(NamedTest().Matches(page));
        Assert.True(missing.Count == 0, $"{Page} names tests that are not there:\n{string.Join('\n', missing)}");
    }

    /// <summary>H5 is exempt: it protects availability and no data, and its test waits for several minutes.</summary>
    [Fact]
    public void Every_rule_names_a_test_that_runs_in_CI()
    {
        var inCi = Sources("tests").SelectMany(TestsInCi).ToHashSet();
        var rules = Text.Split("\n### ").Where(section => Regex.IsMatch(section, @"\A[RFGH]\d+[a-z]?: "));
        var untested = rules.Where(rule => !rule.Split('`').Any(inCi.Contains))
            .Select(rule => rule.Split(':')[0]).Except(["H5"]).ToList();
        Assert.True(untested.Count == 0, $"In {Page}, these rules name no test outside the soak: {string.Join(", ", untested)}.");
    }

    /// The simulated world changes, and a seed may then miss the bug that it once found.
    [Fact]
    public void Every_kept_seed_names_a_test_that_shows_its_bug_without_randomness()
    {
        var tests = Sources("tests").Select(File.ReadAllText).ToList();
        var seeds = File.ReadAllText(Clone.At("tests/Simulation/SeedTests.cs"));
        Assert.Equal(Regex.Count(seeds, @"\[InlineData\(\d+ul, """), NamedTest().Count(seeds));
        Assert.All(NamedTest().Matches(seeds), named =>
            Assert.Contains(tests, text => text.Contains($"class {named.Groups[1]}") && text.Contains($" {named.Groups[2]}(")));
    }

    [Theory]
    [InlineData("x(); // R5: both headers, R99 too", "R5", "R99")]
    [InlineData("    /// <remarks>R6b, S4 (C8)</remarks>", "R6b", "S4", "C8")]
    [InlineData("var x = \"R77\"; R77();")]
    [InlineData("// XR77 and R77xy are words")]
    [InlineData("/// 57 C3             ret")]
    public void A_rule_is_cited_in_a_comment_and_by_no_other_word(string line, params string[] rules) => Assert.Equal(rules, CitedIn(line));

    [Fact]
    public void In_the_code_that_reads_qcow2_images_L1_and_L2_are_tables()
    {
        Assert.Equal(["L1"], CitedIn("/// L1: another SPM", "src/Leases/LeaseTiming.cs"));
        Assert.Equal(["R5"], CitedIn("/// R5, and the L1 table", "src/Formats/Qcow2/Qcow2Walk.cs"));
    }

    /// <summary>A rule names either a test or its whole class.</summary>
    static IEnumerable<string> TestsInCi(string path) =>
        Regex.Matches(File.ReadAllText(path), @"\[(?:Fact|Theory)[\],](?s:.*?)\n    public [^(]* (\w+)\(")
            .SelectMany(test => new[] { $".{test.Groups[1]}", "" }).Select(method => Path.GetFileNameWithoutExtension(path) + method);

    static List<string> Headings()
    {
        var checkers = Checker().Matches(File.ReadAllText(Clone.At("tests/Simulation/README.md")));
        var headings = Heading().Matches(Text).Concat(checkers).Select(heading => heading.Groups[1].Value).ToList();
        Assert.NotEmpty(headings);
        Assert.Distinct(headings);
        return headings;
    }

    static List<(string Place, string Rule)> Citations()
    {
        var citations = Sources("src").Concat(Sources("tests"))
            .Select(path => Path.GetRelativePath(Root, path).Replace('\\', '/'))
            .Where(path => !path.EndsWith($"/{nameof(SafetyRulesTests)}.cs", StringComparison.Ordinal)) // its examples cite nothing
            .SelectMany(path => File.ReadLines(Path.Combine(Root, path)).SelectMany((line, index) => CitedIn(line, path).Select(rule => ($"{path}:{index + 1}", rule))))
            .ToList();
        Assert.NotEmpty(citations);
        return citations;
    }

    static IEnumerable<string> CitedIn(string line, string path = "") =>
        Citation().Matches(Comment().Match(line).Value).Select(rule => rule.Value).Where(rule => rule[0] != 'L' || !path.Contains("Qcow2"));

    static IEnumerable<string> Sources(string folder) =>
        Directory.EnumerateFiles(Path.Combine(Root, folder), "*.cs", SearchOption.AllDirectories)
            .Where(path => !path.Contains($"{Path.DirectorySeparatorChar}obj{Path.DirectorySeparatorChar}"));

    [GeneratedRegex("//.*$")]
    private static partial Regex Comment();

    /// <summary>Behind another byte, C3 is machine code.</summary>
    [GeneratedRegex(@"\b(R\d+[a-z]?|[SLGH]\d+|(?<!\b[0-9A-F]{2} )[CF]\d+)\b")]
    private static partial Regex Citation();

    [GeneratedRegex(@"^### ([RSLFGH]\d+[a-z]?): ", RegexOptions.Multiline)]
    private static partial Regex Heading();

    [GeneratedRegex(@"^\| (C\d+)\b", RegexOptions.Multiline)]
    private static partial Regex Checker();

    [GeneratedRegex(@"`(\w+(?:Tests|Properties))\.(\w+)`")]
    private static partial Regex NamedTest();
}

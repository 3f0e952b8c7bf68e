using System.Diagnostics;
using System.Reflection;
using Xunit.v3;

namespace OvirtSpm.Tests.Shared;

/// <summary>Compiled into every test project: a test with a misspelled suite, or in no part of the soak, would never run.</summary>
public sealed class SuiteTraitTests
{
    const int SoakParts = 8;

    static readonly string Project = typeof(SuiteTraitTests).Assembly.GetName().Name!;

    static readonly List<MethodInfo> Tests = [.. typeof(SuiteTraitTests).Assembly.GetTypes().Where(type => !type.IsAbstract)
        .SelectMany(type => type.GetMethods()).Where(method => method.IsDefined(typeof(FactAttribute)))];

    [Fact]
    public void Each_test_is_in_the_default_tier_or_in_one_suite()
    {
        Assert.Empty(Tests.Where(test => Traits(test, "suite").Count() > 1).Select(test => test.Name));
        // The soak takes a test's tools from its suite, and `dotnet test` would report one without a suite as skipped.
        Assert.Empty(Tests.Where(test => IsInSoak(test) && !Traits(test, "suite").Any()).Select(test => test.Name));
    }

    [Fact]
    public void A_suite_lists_this_project_exactly_if_it_has_tests_here_outside_the_soak()
    {
        var listed = File.ReadLines(Clone.At("tests/suites.tsv")).Select(line => line.Split('\t'))
            .Where(row => row is [not "default", var projects, ..] && projects.Split(' ').Contains(Project))
            .Select(row => row[0]);
        var used = Tests.Where(IsInCi).SelectMany(test => Traits(test, "suite").Concat(Traits(test, "sweep"))).Distinct();

        Assert.True(used.Order().SequenceEqual(listed.Order()),
            $"In tests/suites.tsv, {Project} belongs in the rows of these suites and no others: {string.Join(", ", used.Order())}.");
    }

    [Fact]
    public void The_parts_of_the_soak_have_each_of_its_tests_once()
    {
        var tests = Tests.Where(IsInSoak)
            .Select(test => $"{Traits(test, "suite").FirstOrDefault()}.{Project} {test.ReflectedType!.Name}.{test.Name}").ToList();

        var listed = Enumerable.Range(1, SoakParts).SelectMany(ListPart).ToList();

        var missing = tests.Except(listed).ToList();
        Assert.True(missing.Count == 0, "No part of the soak has these tests. Give their suite a row in tests/soak.tsv, and write "
            + $"each attribute on a line of its own.\n{string.Join('\n', missing)}");
        Assert.Equal(tests.Order(), listed.Order());
    }

    static string[] ListPart(int part)
    {
        var start = new ProcessStartInfo(Clone.At("spm"), ["test", "soak", "--part", $"{part}", "--list", Project]);
        start.RedirectStandardOutput = true;
        using var process = Process.Start(start)!;
        var output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        Assert.Equal(0, process.ExitCode);
        return output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }

    static bool IsInSoak(MethodInfo test) => CasesOf(test).Contains(true);

    static bool IsInCi(MethodInfo test) => CasesOf(test).Contains(false);

    /// <summary>Whether the test, or each of its rows, is explicit.</summary>
    static IEnumerable<bool> CasesOf(MethodInfo test)
    {
        var isExplicit = test.GetCustomAttribute<FactAttribute>()!.Explicit;
        var rows = test.GetCustomAttributes().OfType<IDataAttribute>();
        return rows.Select(row => row.Explicit ?? isExplicit).DefaultIfEmpty(isExplicit);
    }

    static IEnumerable<string> Traits(MethodInfo test, string name) =>
        test.ReflectedType!.GetCustomAttributes<TraitAttribute>().Concat(test.GetCustomAttributes<TraitAttribute>())
            .Where(trait => trait.Name == name).Select(trait => trait.Value);
}

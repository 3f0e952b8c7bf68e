using System.Reflection;

namespace OvirtSpm.Tests.Shared;

/// <summary>Compiled into every test project: a test with a misspelled suite would otherwise never run.</summary>
public sealed class SuiteTraitTests
{
    [Fact]
    public void Each_test_is_in_the_default_tier_or_in_one_suite_that_lists_this_project()
    {
        var assembly = typeof(SuiteTraitTests).Assembly;
        var listed = File.ReadLines(Clone.At("tests/suites.tsv")).Select(line => line.Split('\t'))
            .Where(row => row is [not "default", var projects, ..] && projects.Split(' ').Contains(assembly.GetName().Name))
            .Select(row => row[0]);
        var tests = assembly.GetTypes().Where(type => !type.IsAbstract).SelectMany(type => type.GetMethods()
            .Where(method => method.IsDefined(typeof(FactAttribute)))
            .Select(method => (Method: method, Suites: SuitesOf(type).Concat(SuitesOf(method)).ToList()))).ToList();

        Assert.Empty(tests.Where(test => test.Suites.Count > 1).Select(test => test.Method.Name));
        // The soak takes a test's tools from its suite, and `dotnet test` would report one without a suite as skipped.
        Assert.All(tests.Where(test => test.Suites is []), test => Assert.False(test.Method.GetCustomAttribute<FactAttribute>()!.Explicit));
        var sweeps = tests.SelectMany(test => SuitesOf(test.Method.DeclaringType!, "sweep").Concat(SuitesOf(test.Method, "sweep")));
        Assert.Equal(listed.Order(), tests.SelectMany(test => test.Suites).Union(sweeps).Order());
    }

    static IEnumerable<string> SuitesOf(MemberInfo member, string name = "suite") =>
        member.GetCustomAttributes<TraitAttribute>().Where(trait => trait.Name == name).Select(trait => trait.Value);
}

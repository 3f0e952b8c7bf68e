using System.Globalization;
using OvirtSpm.Simulation.Mutants;

namespace OvirtSpm.Guests.Tests.Model;

public sealed class GuestModelTests
{
    const int Steps = 100;

    public static TheoryData<string> Mutants => [.. GuestMutants.All.Select(mutant => mutant.Name)];

    public static TheoryData<string> MutantsOfRestarts => [.. RestartMutants.All.Select(mutant => mutant.Name)];

    [Fact]
    [Trait("sweep", "sim")]
    public void The_rules_for_registered_guests_hold_in_random_walks()
    {
        var (first, count) = (Setting("SPM_SEED", 1), Sweep.Seeds(sample: 1, whole: 12));
        var violations = Enumerable.Range(first, count).Select(seed => GuestWalk.Run((ulong)seed, Steps)).OfType<string>().ToList();
        Assert.True(violations.Count == 0, string.Join('\n', violations));
    }

    [Fact]
    [Trait("sweep", "sim")]
    public void A_marked_guest_does_what_is_wanted_after_random_stories()
    {
        var (first, count) = (Setting("SPM_SEED", 1), Sweep.Seeds(sample: 1, whole: 8));
        var violations = Enumerable.Range(first, count).Select(seed => RestartWalk.Run((ulong)seed, rounds: 6)).OfType<string>().ToList();
        Assert.True(violations.Count == 0, string.Join('\n', violations));
    }

    [Fact]
    public void Every_mutant_finds_its_text_in_the_sources() => Assert.All(GuestMutants.All.Concat(RestartMutants.All), mutant =>
        Assert.Equal(2, File.ReadAllText(Path.Combine(Clone.Root, mutant.Project, mutant.File)).Split(mutant.Old).Length));

    /// <summary>Compiles the mutant, and runs the walks with it.</summary>
    [Theory(Explicit = true), MemberData(nameof(Mutants))]
    [Trait("suite", "sim")]
    public void The_walks_find_each_broken_rule(string name)
    {
        var mutant = GuestMutants.All.Single(one => one.Name == name);
        using var build = new MutantBuild(mutant);
        const string Test = nameof(The_rules_for_registered_guests_hold_in_random_walks);
        var (code, said) = Repository.Run(build.Program, ["-method", $"*{Test}"], Clone.Root);
        Assert.True(code == 1 && said.Contains($": {mutant.Rule.Split(' ')[0]} "), said);
    }

    [Theory(Explicit = true), MemberData(nameof(MutantsOfRestarts))]
    [Trait("suite", "sim")]
    public void The_tests_of_restarts_find_each_broken_rule(string name)
    {
        var mutant = RestartMutants.All.Single(one => one.Name == name);
        using var build = new MutantBuild(mutant);
        var tests = $".{mutant.Rule.Split(':')[0]}_";
        var (code, said) = Repository.Run(build.Program, ["-method", $"*{tests}*"], Clone.Root);
        Assert.True(code == 1 && said.Contains(tests) && said.Contains("[FAIL]"), said);
    }

    static int Setting(string name, int usual) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } text ? int.Parse(text, CultureInfo.InvariantCulture) : usual;
}

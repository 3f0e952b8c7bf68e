using OvirtSpm.Simulation.Mutants;

namespace OvirtSpm.Workflows.Tests.WholeGuests;

/// <summary>Changes of the product that <see cref="TwoOperatorTests"/> must notice.</summary>
public sealed class ClaimMutantTests
{
    static readonly Mutant[] mutants =
    [
        new("claim-unchecked", "H35: a step is accepted from an operation that has lost its claim",
            "src/Guests", "Records/ClaimRules.cs", "own && !IsHeld(held, own)", "own && own == Guid.Empty"),
        new("unseen-claim-replaced", "H35: a claim is stored beside one that has come since its operation looked",
            "src/Guests", "Records/ClaimRules.cs", "rival => !step.Replaces.Contains(rival.Attempt)", "rival => false"),
        new("cleanup-by-name", "H35: a cleanup removes every snapshot that has the name",
            "src/Workflows", "Disks/SpreadSnapshot.cs", ".Where(HasOwn)", ".Where(Has)"),
        new("running-task-replaced", "H36: the claim of a running task is taken over",
            "src/Workflows", "WholeGuests/ClaimTaking.cs", "task is { HasEnded: false } ? task : null", "null"),
        new("silent-holder-replaced", "H36: a holder that does not answer counts as dead",
            "src/Workflows", "WholeGuests/ClaimTaking.cs", "holder.State == \"free\"", "holder.State != \"\""),
        new("steps-not-ended", "H36: a claim is taken over without ending its steps",
            "src/Workflows", "WholeGuests/ClaimTaking.cs", "if (rivals.Exists(rival => rival.Kind !=", "if (rivals.Exists(rival => rival.Kind =="),
        new("late-step-admitted", "H36: the SPM admits a step of an attempt that it has ended",
            "src/Api", "Http/AttemptGate.cs", "ended.UnionWith(instances);", ""),
        new("admitted-step-forgotten", "H36: the SPM does not wait for a step that it has admitted",
            "src/Api", "Http/AttemptGate.cs", "await steps;", ""),
        new("work-not-forwarded", "H37: the host of the command does the work",
            "src/Workflows", "WholeGuests/GuestOperations.cs", "await guest.FindOtherHostAsync() is not { } host)",
            "await guest.FindOtherHostAsync() is not { HostId: 0 } host)"),
    ];

    public static TheoryData<string> Names => [.. mutants.Select(mutant => mutant.Name)];

    [Fact]
    public void Every_mutant_finds_its_text_in_the_sources() => Assert.All(mutants, mutant =>
        Assert.Equal(2, File.ReadAllText(Path.Combine(Clone.Root, mutant.Project, mutant.File)).Split(mutant.Old).Length));

    [Theory(Explicit = true), MemberData(nameof(Names))]
    [Trait("suite", "workflows")]
    public void The_tests_of_two_operators_find_each_broken_rule(string name)
    {
        var mutant = mutants.Single(one => one.Name == name);
        using var build = new MutantBuild(mutant);
        var tests = $"{nameof(TwoOperatorTests)}.{mutant.Rule[..3]}_";

        var (code, said) = Repository.Run(build.Program, ["-method", $"*{tests}*", "-stopOnFail"], Clone.Root);

        Assert.True(code != 0 && said.Contains(tests) && said.Contains("[FAIL]"), said);
    }
}

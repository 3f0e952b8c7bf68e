using OvirtSpm.Simulation.Mutants;

namespace OvirtSpm.Workflows.Tests.Backups;

/// <summary>Changes of the product that <see cref="BackupWalkTests"/> must notice.</summary>
public sealed class BackupMutantTests
{
    const string Project = "src/Workflows";

    static readonly Mutant[] mutants =
    [
        new("disks-held-in-turn", "H13: a stopped guest's disks are held one after another", Project, "Backups/StoppedCopy.cs",
            "waiting.Enqueue((disk, await HoldAsync(disk)))",
            "{ await using var one = await HoldAsync(disk); await CopyAsync(disk, one, default, progress); }"),
        new("manual-archive-broken", "H14: pruning deletes a chain that a manual archive needs", Project, "Backups/RetentionPlan.cs",
            "Spare(archives.Except(automatic).SelectMany(archive => archive.BackupsIn(catalog)), KeepReason.ManualArchive);", ""),
    ];

    public static TheoryData<string> Names => [.. mutants.Select(mutant => mutant.Name)];

    [Fact]
    public void Every_mutant_finds_its_text_in_the_sources() => Assert.All(mutants, mutant =>
        Assert.Equal(2, File.ReadAllText(Path.Combine(Clone.Root, mutant.Project, mutant.File)).Split(mutant.Old).Length));

    [Theory(Explicit = true), MemberData(nameof(Names))]
    [Trait("suite", "sim")]
    public void The_walks_find_each_broken_rule(string name)
    {
        var mutant = mutants.Single(one => one.Name == name);
        using var build = new MutantBuild(mutant);

        var (code, said) = Repository.Run(build.Program, ["-class", $"*{nameof(BackupWalkTests)}", "-stopOnFail"], Clone.Root);

        Assert.True(code != 0 && said.Contains(mutant.Rule[..4]), said);
    }
}

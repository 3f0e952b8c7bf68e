namespace OvirtSpm.Fuzz;

/// <summary>A seed that is rejected at once would leave most of its parser unfuzzed.</summary>
[Trait("suite", "formats")]
public sealed class SeedTests
{
    public static TheoryData<string> Targets => [.. FuzzTarget.All.Keys];

    [Theory]
    [MemberData(nameof(Targets))]
    public async Task A_parser_accepts_its_seeds_and_rejects_garbage(string name)
    {
        using var target = FuzzTarget.All[name]();
        var seeds = target.Seeds().ToList();

        Assert.NotEmpty(seeds);
        foreach (var (index, seed) in seeds.Index())
        {
            Assert.True(await target.AcceptsAsync(seed), $"seed {index} is rejected");
        }
        Assert.False(await target.AcceptsAsync([.. "this is garbage"u8]));
    }
}

namespace OvirtSpm.Walk;

public sealed class GeneratorTests
{
    /// <summary>The generator queries the program's help only for operations that earlier releases lack.</summary>
    static readonly string[] recent = [.. Operation.All.Where(one => one.Requires is not null).Select(one => one.Name)];

    [Fact]
    public void Some_seeds_select_a_latency()
    {
        var latencies = Enumerable.Range(1, 50).Select(seed => Create(seed, latency: null).Layout.LatencyMilliseconds);
        Assert.Equal([0, 2, 5, 10], latencies.Distinct().Order());
    }

    [Fact]
    public void A_forced_latency_changes_nothing_else_that_a_seed_selects()
    {
        var (fast, slow) = (Create(seed: 7, latency: 0), Create(seed: 7, latency: 3));

        Assert.Equal(fast.Layout with { LatencyMilliseconds = 3 }, slow.Layout);
        Assert.Equal($"{fast}".Split('\n')[1], $"{slow}".Split('\n')[1]);
        Assert.Equal(FirstSteps(fast), FirstSteps(slow));
    }

    static Generator Create(int seed, int? latency) =>
        new(seed, new Selection([], recent, null, null, null, FailsSpm: false, Platform.Plain, latency), "spm");

    static List<string> FirstSteps(Generator generator) =>
        [.. generator.Steps(new Pool("spm", generator.Layout)).Take(5).Select(step => $"{step}")];
}

using OvirtSpm.EndToEnd.Nodes.Faults;

namespace OvirtSpm.EndToEnd.Nodes;

/// <summary>Kill -9, SIGSTOP storms, SIGTERM on real nodes at T = 1 s: one line of commits, and nothing acknowledged is lost.</summary>
[Trait("suite", "cluster")]
public sealed class NodeFaultTests
{
    [Fact]
    public Task Random_faults_on_three_nodes_lose_nothing() => RunAsync(3, seed: 1, TimeSpan.FromSeconds(12));

    [Theory(Explicit = true)]
    [InlineData(3)]
    [InlineData(8)]
    public Task Random_faults_from_a_new_seed_lose_nothing(int nodes) => RunAsync(nodes, Soak.NewSeed(), Soak.Duration);

    static Task RunAsync(int nodes, int seed, TimeSpan duration) => new FaultRun(nodes, seed, duration, NodeCluster.Report).RunAsync();
}

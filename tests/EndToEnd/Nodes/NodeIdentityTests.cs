using System.Text.Json;
using OvirtSpm.EndToEnd.Cli;

namespace OvirtSpm.EndToEnd.Nodes;

/// <summary>Two nodes that would look like one are refused, and the first one does not notice.</summary>
[Trait("suite", "cluster")]
public sealed class NodeIdentityTests
{
    [Fact]
    public async Task A_second_node_with_the_same_host_id_name_or_state_is_refused_and_says_why()
    {
        await using var cluster = await NodeCluster.CreateAsync();
        var node = await cluster.StartAsync(1);
        await NodeCluster.LeaderAsync([node]);
        var generation = (await node.Client.StatusAsync()).Generation;
        string Elsewhere(string name) => cluster.Run.At(name);

        // Another path to the same LUN is the same LUN: the lock is in the file, not in its name.
        var link = cluster.Run.At("link");
        File.CreateSymbolicLink(link, cluster.Lun);
        var tries = await Task.WhenAll(
            cluster.SpmAsync(cluster.Arguments(1, name: "twin", state: Elsewhere("a"))),
            cluster.SpmAsync(cluster.Arguments(1, name: "host1", state: Elsewhere("b"), lun: link)),
            cluster.SpmAsync(cluster.Arguments(2, name: "host1", state: Elsewhere("c"))),
            cluster.SpmAsync(cluster.Arguments(3, name: "host3", state: cluster.StateOf(1))));

        Assert.All(tries, refused => Assert.Equal(1, refused.ExitCode));
        Assert.Contains("host id 1", tries[0].Errors, StringComparison.Ordinal);
        Assert.Contains("give this node another host id", tries[0].Errors, StringComparison.Ordinal);
        Assert.Contains("waiting up to 8 s for it to exit", tries[0].Errors, StringComparison.Ordinal);
        Assert.Contains("host id 1", tries[1].Errors, StringComparison.Ordinal);
        Assert.Contains("the name 'host1' is used by host id 1", tries[2].Errors, StringComparison.Ordinal);
        Assert.Contains("another node is running with the state directory", tries[3].Errors, StringComparison.Ordinal);
        var after = await node.Client.StatusAsync();
        Assert.Equal(("leading", generation), (after.Role, after.Generation));
        Assert.Equal("1", Path.GetFileName(cluster.StateOf(1)));
        Assert.True(File.Exists(Path.Combine(cluster.StateOf(1), "url")), "the refused twin took the first node's address file with it");
    }

    [Fact]
    public async Task Two_nodes_of_one_name_that_start_together_do_not_both_stay()
    {
        await using var cluster = await NodeCluster.CreateAsync();
        var first = await cluster.Children.StartAsync("one", CliSpm.Program, cluster.Arguments(1, name: "same"));
        var second = await cluster.Children.StartAsync("two", CliSpm.Program, cluster.Arguments(2, name: "same"));
        var one = first.WaitForExitAsync(TestContext.Current.CancellationToken);
        var two = second.WaitForExitAsync(TestContext.Current.CancellationToken);
        var ended = await Task.WhenAny(one, two).WaitAsync(Hang.Limit);
        var log = File.ReadAllText(cluster.Run.Log(ended == one ? "one" : "two"));
        Assert.Contains("the name 'same' is used by host id", log, StringComparison.Ordinal);
        Assert.Equal(1, (ended == one ? first : second).ExitCode);
    }

    /// Its host id stayed held without a record, and for 100 s (T = 10 s) the others took it for oVirt's: no hand-over, no next SPM.
    [Fact]
    public async Task A_node_that_is_stopped_while_it_joins_is_in_nobodys_way()
    {
        await using var cluster = await NodeCluster.CreateAsync();
        var nodes = await cluster.StartAsync(1, 2);
        var leader = await NodeCluster.LeaderAsync(nodes);
        await NodeCluster.AcquaintedAsync(nodes);

        var third = await cluster.Children.StartAsync("host3", CliSpm.Program, cluster.Arguments(3));
        await NodeCluster.WaitAsync("host 3 has written its name", async () => await TimestampAsync(cluster, 3) > 0);
        Assert.True(await third.EndAsync(Hang.Limit));
        Assert.Equal(0, third.ExitCode);

        Assert.Equal(0, await TimestampAsync(cluster, 3));
        await NodeCluster.HandOverAsync(leader.Client);
    }

    /// <returns>0 when nobody holds it; null when nobody ever did.</returns>
    static async Task<long?> TimestampAsync(NodeCluster cluster, int hostId)
    {
        var shown = await cluster.SpmAsync("lease", "show", "--lun", cluster.Lun, "--json");
        var host = JsonDocument.Parse(shown.Output).RootElement.GetProperty("hosts").EnumerateArray().FirstOrDefault(host => host.GetProperty("hostId").GetInt32() == hostId);
        return host.ValueKind == JsonValueKind.Undefined ? null : host.GetProperty("timestamp").GetInt64();
    }
}

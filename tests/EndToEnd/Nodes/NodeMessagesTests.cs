using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;

namespace OvirtSpm.EndToEnd.Nodes;

/// <summary>Extends of real nodes travel as messages, before the SPM dies and after, and over HTTP where no message arrives.</summary>
[Trait("suite", "cluster")]
public sealed partial class NodeMessagesTests
{
    [Fact]
    public async Task Extends_go_by_message_before_the_SPM_is_killed_and_after()
    {
        await using var cluster = await NodeCluster.CreateAsync(extent: "8M");
        var nodes = await cluster.StartAsync(1, 2, 3);
        var leader = await NodeCluster.LeaderAsync(nodes);
        var asking = nodes.First(node => node != leader);
        var other = nodes.Single(node => node != leader && node != asking);
        await MeetAsync(nodes);
        var volume = await NodeCluster.CreateVolumeAsync(leader);
        await asking.Client.ActivateAsync($"{volume}", readOnly: false);

        await using var extender = new Extender(volume, [asking]);
        await extender.AcknowledgedAsync(20);
        var before = await SentAsync(asking);
        Assert.True(before.Akka >= 20, $"{before}");

        leader.Kill();
        await leader.Process.WaitForExitAsync(TestContext.Current.CancellationToken);
        var killed = Stopwatch.StartNew();
        await extender.AcknowledgedAsync(extender.Acknowledged.Count + 2);
        NodeCluster.Report($"SIGKILL to the next extend by message: {killed.Elapsed.TotalSeconds:0.00} s of at most {NodeCluster.FailoverBound.TotalSeconds} s");
        // Whichever of the two leads, the other one's extends go to it.
        var next = await NodeCluster.LeaderAsync([asking, other]);
        Assert.Contains("stopped without releasing the role", await next.TakeoverFromAsync(leader), StringComparison.Ordinal);
        if (next == asking)
        {
            await NodeCluster.HandOverAsync(next.Client);
        }
        var after = await SentAsync(asking);
        await extender.AcknowledgedAsync(extender.Acknowledged.Count + 20);
        Assert.True((await SentAsync(asking)).Akka >= after.Akka + 15, $"{after} became {await SentAsync(asking)}");
        await extender.StopAsync();
    }

    [Fact]
    public async Task A_node_without_messages_asks_and_is_asked_over_HTTP()
    {
        await using var cluster = await NodeCluster.CreateAsync(extent: "8M");
        var nodes = await Task.WhenAll(cluster.StartAsync(1), cluster.StartAsync(2, "--messages", "http"));
        var leader = await NodeCluster.LeaderAsync(nodes);
        await NodeCluster.AcquaintedAsync(nodes);
        var volume = await NodeCluster.CreateVolumeAsync(leader);
        foreach (var round in new[] { 1, 2 })
        {
            var asking = nodes.Single(node => node != leader);
            await asking.Client.ActivateAsync($"{volume}", readOnly: false);
            await asking.Client.AskAsync(new Contracts.ExtendVolumeRequest((256L << 20) * round, null, null, null) { Volume = $"{volume}" });
            var sent = await SentAsync(asking);
            Assert.True(sent is { Akka: 0, Http: > 0 }, $"{sent}");
            await asking.Client.DeactivateAsync($"{volume}");
            await NodeCluster.HandOverAsync(leader.Client);
            leader = await NodeCluster.LeaderAsync([asking]);
        }
        Assert.DoesNotContain("host messaging", nodes[1].Log, StringComparison.Ordinal);
    }

    /// <summary>Every node reaches every other by message.</summary>
    static Task MeetAsync(TestNode[] nodes) => NodeCluster.WaitAsync("the nodes are in one mesh", async () =>
    {
        foreach (var node in nodes)
        {
            // Hosts write how many others they reach; who reaches nobody yet misses nobody either.
            if (!node.Log.Contains("host messaging at", StringComparison.Ordinal)
                || await ReadAsync(node, "spm_peers_reached") != nodes.Length - 1)
            {
                return false;
            }
        }
        return true;
    });

    static async Task<(int Akka, int Http)> SentAsync(TestNode node) =>
        (await ReadAsync(node, "spm_messages_total{way=\"akka\"}"), await ReadAsync(node, "spm_messages_total{way=\"http\"}"));

    static async Task<int> ReadAsync(TestNode node, string series) =>
        Line().Matches(await node.MetricsAsync()).Where(line => line.Groups[1].Value == series).Select(line => int.Parse(line.Groups[2].Value, CultureInfo.InvariantCulture)).SingleOrDefault(-1);

    [GeneratedRegex(@"^(spm_\S+) (\d+)$", RegexOptions.Multiline)]
    private static partial Regex Line();
}

using System.Text.Json;
using OvirtSpm.Contracts;

namespace OvirtSpm.EndToEnd.Nodes;

/// <summary>Who asks why there was another SPM is answered, by any node and without one.</summary>
[Trait("suite", "cluster")]
public sealed class NodeEventsTests
{
    [Fact(Explicit = true)]
    public async Task After_a_hand_over_and_a_crash_every_node_tells_who_led_and_why_no_longer()
    {
        await using var cluster = await NodeCluster.CreateAsync(extent: "8M");
        var nodes = await cluster.StartAsync(1, 2, 3);
        var first = await NodeCluster.LeaderAsync(nodes);
        await NodeCluster.AcquaintedAsync(nodes);
        var second = nodes.First(node => node != first);
        await NodeCluster.WaitAsync("a hand-over", async () =>
            (await first.Client.HandOverAsync(new HandOverRequest($"{second.HostId}", "a walk"))).ToHostId == second.HostId);
        await HasAsync(first, "led", "took-over-from", "stepped-down", "operator");
        await second.KillAsync();
        var others = nodes.Where(node => node != second).ToArray();

        // Nobody leads for some seconds: that is when people ask.
        Assert.All(await Task.WhenAll(others.Select(node => LastAsync(node, "led"))), last => Assert.Equal(second.HostId, last.HostId));
        var third = await NodeCluster.LeaderAsync(others);
        foreach (var node in others)
        {
            await NodeCluster.WaitAsync("the third SPM in the history", async () => (await LastAsync(node, "led")).HostId == third.HostId);
            var told = (await node.Client.AskAsync(new EventsRequest(Kind: "took-over-from"))).OrderBy(one => one.Time).TakeLast(2).Select(one => one.Text).ToList();
            Assert.Contains($"'host{first.HostId}' (host id {first.HostId})", told[0]);
            Assert.EndsWith("released the role: a walk", told[0]);
            Assert.Contains($"'host{second.HostId}' (host id {second.HostId})", told[1]);
            Assert.Contains("stopped without releasing the role", told[1]);
        }

        var offline = await cluster.SpmAsync("events", "--lun", cluster.Lun, "--kind", "led", "--json");
        Assert.Equal(third.HostId, JsonDocument.Parse(offline.Output).RootElement.EnumerateArray().MaxBy(one => one.GetProperty("time").GetDateTimeOffset()).GetProperty("hostId").GetInt32());
        var check = await cluster.SpmAsync("domain", "check", "--lun", cluster.Lun);
        Assert.True(check.ExitCode == 0, check.Output + check.Errors);
    }

    /// <summary>What a busy host tells is recorded later than what happened after it.</summary>
    static async Task<PoolEvent> LastAsync(TestNode node, string kind) => (await node.Client.AskAsync(new EventsRequest(Kind: kind))).MaxBy(one => one.Time)!;

    static Task HasAsync(TestNode node, params string[] kinds) => NodeCluster.WaitAsync(string.Join(", ", kinds), async () =>
        !kinds.Except((await node.Client.AskAsync(new EventsRequest())).Where(one => one.Number is not null).Select(one => one.Kind)).Any());
}

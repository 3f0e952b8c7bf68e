using OvirtSpm.Contracts;

namespace OvirtSpm.EndToEnd.Nodes;

[Trait("suite", "cluster")]
public sealed class NodeQuickTakeoverTests
{
    [Fact]
    public async Task A_stopped_SPM_is_deposed_and_its_successor_only_extends_until_it_has_resigned()
    {
        await using var cluster = await NodeCluster.CreateAsync(extent: "8M", killTimer: false, ioTimeout: 5);
        var nodes = await cluster.StartAsync(1, 2);
        var first = await NodeCluster.LeaderAsync(nodes);
        var volume = $"{await NodeCluster.CreateVolumeAsync(first)}";
        Assert.Contains("quick", (await cluster.SpmAsync("domain", "set", "--takeover", "quick", "--url", first.Url)).Output,
            StringComparison.Ordinal);
        await first.SaysAsync("no longer SPM: the takeover mode has changed");
        var former = await NodeCluster.LeaderAsync(nodes);
        var other = nodes.Single(node => node != former);
        var renewed = await RenewalsAsync(former);
        await NodeCluster.WaitAsync("the SPM renews every second", async () => await RenewalsAsync(former) > renewed + 2);

        former.Freeze();
        await NodeCluster.WaitAsync("an interim SPM", async () => (await other.Client.StatusAsync()).DeposedHostId == former.HostId);
        var granted = await other.Client.AskAsync(new ExtendVolumeRequest(200L << 20, null, null, null) { Volume = volume });
        var refusal = await Assert.ThrowsAsync<Refusal>(() => other.Client.AskAsync(new DeleteVolumeRequest(volume)));
        Assert.Contains("the SPM is interim", refusal.Message, StringComparison.Ordinal);
        Assert.Contains("\nspm_interim 1\n", await other.MetricsAsync(), StringComparison.Ordinal);

        var creating = cluster.SpmAsync("volume", "create", "--from", volume, "--alias", "copy", "--url", other.Url);
        await NodeCluster.WaitAsync("the first attempt", async () => (await other.Client.TasksAsync()).Any(task => task.HasEnded));

        former.Thaw();
        Assert.Matches(@"waiting up to \d+ s for a failover.*interim", (await creating).Errors);
        Assert.Equal(0, (await creating).ExitCode);
        await other.SaysAsync("no longer SPM: the deposed SPM's term is over");
        var next = await NodeCluster.LeaderAsync(nodes);
        Assert.Equal(granted.AllocatedBytes, (await next.Client.AskAsync(new GetVolumeRequest(volume))).AllocatedBytes);
        await NodeCluster.WaitAsync("a full SPM deletes the volume", async () =>
            await next.Client.AskAsync(new DeleteVolumeRequest(volume)) is not null);
    }

    static async Task<int> RenewalsAsync(TestNode node) => int.Parse(
        (await node.MetricsAsync()).Split("\nspm_lease_renewal_seconds_count ").ElementAtOrDefault(1)?.Split('\n')[0] ?? "0",
        System.Globalization.CultureInfo.InvariantCulture);
}

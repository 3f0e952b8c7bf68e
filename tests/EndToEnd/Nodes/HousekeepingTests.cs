using OvirtSpm.Contracts;

namespace OvirtSpm.EndToEnd.Nodes;

/// <summary>A pool outlives its first hosts and its first settings.</summary>
[Trait("suite", "cluster")]
public sealed class HousekeepingTests
{
    [Theory(Explicit = true)]
    [InlineData("block")]
    [InlineData("file", Explicit = true)]
    public async Task A_host_is_forgotten_and_the_timeouts_change_without_the_loss_of_tokens_or_events(string kind)
    {
        await using var cluster = await (kind == "file" ? NodeCluster.InDirectoryAsync() : NodeCluster.CreateAsync());
        var nodes = await cluster.StartAsync(1, 2);
        var spm = await NodeCluster.LeaderAsync(nodes);
        var other = nodes.Single(node => node != spm);
        await NodeCluster.AcquaintedAsync(nodes);
        string[] forget = ["host", "forget", $"host{other.HostId}", "--url", spm.Url];
        string[] set = ["domain", "set", "--io-timeout", "2", "--watchdog-timeout", "3"];
        await NodeCluster.WaitAsync("the CA exists", async () => (await cluster.SpmAsync("access", "ca", "--url", spm.Url)).ExitCode == 0);
        await RunAsync("", "access", "add", "alice", "--role", "viewer", "--url", spm.Url);

        string[] trim = ["domain", "trim", "--url", other.Url];
        await (kind == "file" ? RefusedAsync("run fstrim", trim) : RunAsync("trimmed", trim));

        await RefusedAsync("it is alive", forget);
        await other.EndAsync();
        await NodeCluster.WaitAsync("its host id is free", async () => (await spm.Client.HostsAsync()).Any(host => host.State == "free"));
        await RunAsync($"host id {other.HostId} is free", forget);
        await NodeCluster.WaitAsync("it has left the list", async () => await spm.Client.HostsAsync() is [_]);

        await RefusedAsync("Stop all nodes", [.. set, "--url", spm.Url]);
        await RefusedAsync("Stop that node", [.. set, "--domain", cluster.Lun]);
        await spm.EndAsync();
        await RefusedAsync("must be 1 to 255 s", "domain", "set", "--io-timeout", "0", "--domain", cluster.Lun);
        await RunAsync("T = 2 s, W = 3 s", [.. set, "--domain", cluster.Lun]);

        var successor = await NodeCluster.LeaderAsync([await cluster.StartAsync(other.HostId)]);
        var status = await successor.Client.StatusAsync();
        Assert.Equal((2, 3, 3ul), (status.IoTimeoutSeconds, status.WatchdogTimeoutSeconds, status.Generation));
        await RunAsync("alice", "access", "list", "--url", successor.Url);
        await RunAsync($"host forget 'host{other.HostId}'", "events", "--url", successor.Url);
        Assert.DoesNotContain((await successor.Client.AskAsync(new CheckDomainRequest())).Findings, finding => !finding.Ok);

        async Task RunAsync(string words, params string[] arguments)
        {
            var ended = await cluster.SpmAsync(arguments);
            Assert.True(ended.ExitCode == 0 && ended.Output.Contains(words, StringComparison.Ordinal), $"{words}: {ended}");
        }

        async Task RefusedAsync(string words, params string[] arguments)
        {
            var ended = await cluster.SpmAsync(arguments);
            Assert.True(ended.ExitCode != 0 && ended.Errors.Contains(words, StringComparison.Ordinal), $"{words}: {ended}");
        }
    }
}

using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Demo;
using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Released;

public sealed class SeventhReleaseTests() : NumberedReleaseTests("803280df")
{
    [Theory]
    [InlineData("lun")]
    [InlineData("file")]
    [Trait("suite", "formats")]
    public async Task R41_the_version_rises_once_the_member_that_health_names_is_forgotten(string kind)
    {
        DemoTools.Need("setpriv");
        var domain = await SharedAsync(kind);
        await using var cluster = NodeCluster.On(domain, "");
        var nodes = await cluster.StartAsync(2, 3);
        var spm = await NodeCluster.LeaderAsync(nodes);
        var health = await CliSpm.RunAsync("health", "--url", spm.Url);
        Assert.Contains("the pool version stays at 1", health.Output, StringComparison.Ordinal);
        Assert.Contains("'spm host forget alpha'", health.Output, StringComparison.Ordinal);

        (await CliSpm.RunAsync("host", "forget", "alpha", "--url", spm.Url)).Succeeded();

        foreach (var node in nodes)
        {
            await NodeCluster.WaitAsync("the version rises", async () => (await node.Client.StatusAsync()).PoolVersion == 3);
            Assert.Matches(@"pool version +3\n", (await CliSpm.RunAsync("status", "--url", node.Url)).Succeeded().Output);
        }
        Assert.DoesNotContain(ProblemCode.Versions, (await CliSpm.RunAsync("health", "--json", "--url", spm.Url)).Output);
        await Task.WhenAll(nodes.Select(node => node.EndAsync()));
        Assert.Equal("17 34 51", await ContentAsync(domain, "db"));
    }
}

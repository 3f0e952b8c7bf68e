using OvirtSpm.EndToEnd.Cli;

namespace OvirtSpm.EndToEnd.Nodes;

/// <summary>Named leases, and what else was only to be had on the LUN, asked of any node of a running pool.</summary>
[Trait("suite", "cluster")]
public sealed class NodeLeaseTests
{
    [Fact]
    public async Task Leases_are_made_listed_and_held_beside_running_nodes()
    {
        await using var cluster = await NodeCluster.CreateAsync(extent: "8M");
        var nodes = await cluster.StartAsync(1, 2);
        await NodeCluster.LeaderAsync(nodes);
        await NodeCluster.AcquaintedAsync(nodes);
        foreach (var node in nodes)
        {
            // One of the two is not the SPM and sends it on.
            Task<CliResult> AskAsync(params string[] words) => CliSpm.RunAsync([.. words, "--url", node.Url.Replace("http://", "", StringComparison.Ordinal)]);
            var name = $"backup{node.HostId}";
            (await AskAsync("lease", "create", "--name", name)).Succeeded();
            (await AskAsync("lease", "create", "--name", name)).Refused("already exists");
            Assert.Contains((await AskAsync("lease", "list", "--json")).Succeeded().Json.EnumerateArray(), lease => lease.GetProperty("name").GetString() == name);
            var held = (await CliSpm.RunAsync("lease", "hold", "--lun", cluster.Lun, "--name", name, "--", CliSpm.Program, "lease", "list", "--url", node.Url)).Succeeded();
            Assert.Matches($"{name} +held", held.Output);
            Assert.Equal(2, (await AskAsync("lease", "show", "--json")).Succeeded().Json.GetProperty("hosts").EnumerateArray().Count(host => host.GetProperty("hostId").GetInt32() <= 2));
            Assert.Equal(cluster.Lun, (await AskAsync("domain", "info", "--json")).Succeeded().Json.GetProperty("lun").GetString());
            (await AskAsync("domain", "check")).Succeeded();
        }
    }
}

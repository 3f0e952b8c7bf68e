using OvirtSpm.Contracts;

namespace OvirtSpm.EndToEnd.Nodes;

[Trait("suite", "cluster")]
public sealed class OrphanedParentTests
{
    /// A node that died after the first layer of an activation leaves the same on the storage as this test does.
    [Theory]
    [InlineData("block")]
    [InlineData("file", Explicit = true)]
    public async Task Deactivating_a_disk_releases_the_parents_that_a_dead_node_left_active(string kind)
    {
        await using var cluster = await (kind == "file" ? NodeCluster.InDirectoryAsync() : NodeCluster.CreateAsync());
        var node = await NodeCluster.LeaderAsync(await cluster.StartAsync([1]));
        var parent = await NodeCluster.CreateVolumeAsync(node);
        await node.Client.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 0, "cow", "db", Parent: $"{parent}"));
        var activated = await cluster.SpmAsync("volume", "activate", $"{parent}", "--read-only", "--print", "path", "--url", node.Url);
        Assert.Equal(0, activated.ExitCode);
        await node.KillAsync();
        // A layer that is activated for a disk has no such mark.
        File.Delete($"{activated.Output.Trim()}.explicit");
        node = await NodeCluster.LeaderAsync([await node.RestartAsync()]);
        Assert.Single((await node.Client.StatusAsync()).Active);

        await node.Client.DeactivateAsync("db");

        Assert.Empty((await node.Client.StatusAsync()).Active);
    }
}

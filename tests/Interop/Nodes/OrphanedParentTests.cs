using OvirtSpm.Contracts;

namespace OvirtSpm.Interop.Nodes;

[Trait("suite", "cluster")]
public sealed class OrphanedParentTests
{
    /// A node that died after the first layer of an activation leaves the same on the storage as this test does.
    [Theory]
    [InlineData("block")]
    [InlineData("file")]
    public async Task Deactivating_a_disk_releases_the_parents_that_a_dead_node_left_active(string kind)
    {
        await using var cluster = await (kind == "file" ? NodeCluster.InDirectoryAsync() : NodeCluster.CreateAsync());
        var node = await NodeCluster.LeaderAsync(await cluster.StartAsync([1]));
        var parent = await NodeCluster.CreateVolumeAsync(node);
        await node.Client.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 0, "cow", "db", Parent: $"{parent}"));
        Assert.Equal(0, (await cluster.SpmAsync("volume", "activate", $"{parent}", "--read-only", "--url", node.Url)).ExitCode);
        await node.KillAsync();
        node = await NodeCluster.LeaderAsync([await node.RestartAsync()]);
        Assert.Single((await node.Client.StatusAsync()).Active);

        await node.Client.DeactivateAsync("db");

        Assert.Empty((await node.Client.StatusAsync()).Active);
    }
}

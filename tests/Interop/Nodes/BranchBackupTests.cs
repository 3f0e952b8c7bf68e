using OvirtSpm.Interop.Cli;
using OvirtSpm.Interop.Demo;

namespace OvirtSpm.Interop.Nodes;

[Trait("suite", "local")]
public sealed class BranchBackupTests
{
    [Fact]
    public async Task R52_a_branch_and_its_original_are_restored_under_their_own_ids()
    {
        DemoTools.Need("qemu-img");
        await using var cluster = await NodeCluster.InDirectoryAsync(ioTimeout: 3);
        var node = await NodeCluster.LeaderAsync([await cluster.StartAsync(1)]);
        var backups = cluster.Run.At("backups");
        await SpmAsync("disk create db 1M");
        await SpmAsync("disk snapshot db monday");
        await SpmAsync("volume create --parent db@monday --alias trial");
        var ids = await IdsAsync();
        await SpmAsync($"backup create db trial --auto --to={backups}");
        await SpmAsync("disk delete db --yes");
        await SpmAsync("disk delete trial --yes");

        await SpmAsync($"backup restore {backups} --disk trial");
        await SpmAsync($"backup restore {backups} --disk db");

        Assert.Equal(ids, await IdsAsync());
        Assert.Distinct(ids);

        async Task<CliResult> SpmAsync(string line) => (await CliSpm.RunAsync([.. line.Split(' '), "--url", node.Url])).Succeeded();

        async Task<string?> IdAsync(string disk) => (await SpmAsync($"volume info {disk} --json")).Json.GetProperty("disk").GetString();

        async Task<string?[]> IdsAsync() => [await IdAsync("db"), await IdAsync("trial")];
    }
}

using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Demo;

namespace OvirtSpm.EndToEnd.Nodes;

[Trait("suite", "local")]
public sealed class BranchBackupTests
{
    [Fact]
    public async Task R52_a_branch_and_its_original_keep_their_own_backups_and_ids_also_under_one_name()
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
        await SpmAsync("disk rename trial db");
        await SpmAsync($"backup create db --auto --keep 1 --full-every 1 --to={backups}");
        await SpmAsync("disk delete db --yes");

        await SpmAsync($"backup restore {backups} --disk {ids[1]} --alias trial");
        await SpmAsync($"backup restore {backups} --disk {ids[0]}");

        Assert.Equal(ids, await IdsAsync());
        Assert.Distinct(ids);

        async Task<CliResult> SpmAsync(string line) => (await CliSpm.RunAsync([.. line.Split(' '), "--url", node.Url])).Succeeded();

        async Task<string?> IdAsync(string disk) => (await SpmAsync($"volume info {disk} --json")).Json.GetProperty("disk").GetString();

        async Task<string?[]> IdsAsync() => [await IdAsync("db"), await IdAsync("trial")];
    }
}

using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Cli;

namespace OvirtSpm.EndToEnd.Nodes;

/// <summary>An array's snapshot of the LUN of a running pool.</summary>
[Trait("suite", "cluster")]
public sealed class NodeCloneTests
{
    [Fact]
    public async Task R50_a_node_on_a_clone_sends_no_change_to_the_original_pool()
    {
        // The long watchdog timeout keeps the clone's node from taking over.
        using var lun = CliLun.Of(12 * CliLun.Gib);
        var created = await CliSpm.RunAsync("domain", "create", "--domain", lun.Path, "--io-timeout", "1", "--watchdog-timeout", "3600");
        created.Succeeded();
        var domain = (await CliLayout.ReadAsync(lun)).Domain;
        await using var production = NodeCluster.On(lun.Path, domain);
        var spm = await NodeCluster.LeaderAsync([await production.StartAsync(1)]);
        var disk = $"{await NodeCluster.CreateVolumeAsync(spm, 8 << 20)}";
        await spm.Client.ActivateAsync(disk, readOnly: false);
        using var clone = lun.Copy();
        await spm.Client.DeactivateAsync(disk);

        var before = File.GetLastWriteTimeUtc(clone.Path);
        string[] export = ["volume", "export", disk, production.Run.At("disk"), "--format", "raw", "--domain", clone.Path];
        Assert.Contains("crash-consistent", (await CliSpm.RunAsync([.. export, "--read-only"])).Succeeded().Error);
        Assert.Equal(before, File.GetLastWriteTimeUtc(clone.Path));

        await using var rescue = NodeCluster.On(clone.Path, domain);
        var node = await rescue.StartAsync(2);
        await NodeCluster.WaitAsync("the cloned lease is read", async () => (await node.Client.StatusAsync()).LeaderId == 1);
        Assert.Null((await node.Client.StatusAsync()).LeaderUrl);
        await Assert.ThrowsAsync<Refusal>(() => NodeCluster.CreateVolumeAsync(node));
        await Assert.ThrowsAsync<Refusal>(() => node.Client.SetPreferencesAsync("1", new HostWishesRequest(null, Maintenance: true)));
        Assert.Single(await spm.Client.AskAsync(new ListVolumesRequest()));
        Assert.False((await spm.Client.HostsAsync())[0].Maintenance);
    }

    [Fact]
    public async Task A_running_node_warns_of_a_wiped_label_and_its_advice_repairs_it()
    {
        using var lun = await CliLun.WithDomainAsync();
        await using var cluster = NodeCluster.On(lun.Path, (await CliLayout.ReadAsync(lun)).Domain);
        var node = await NodeCluster.LeaderAsync([await cluster.StartAsync(1)]);
        async Task<string?> WarningAsync() =>
            (await node.Client.StatusAsync()).Warnings.FirstOrDefault(text => text.Contains("has been erased"));

        lun.Write(0, new byte[CliLun.Mib]);
        await NodeCluster.WaitAsync("the node warns", async () => await WarningAsync() is not null);
        var advice = (await WarningAsync())!.Split('\'')[1].Split(' ')[1..];
        (await CliSpm.RunAsync([.. advice, "--yes", "--archive", cluster.StateOf(1), "--save", cluster.Run.At("saved")])).Succeeded();
        await NodeCluster.WaitAsync("the pool is intact", async () =>
            await WarningAsync() is null && (await node.Client.AskAsync(new CheckDomainRequest())).Findings.All(finding => finding.Ok));
        await NodeCluster.CreateVolumeAsync(await NodeCluster.LeaderAsync([node]));
    }
}

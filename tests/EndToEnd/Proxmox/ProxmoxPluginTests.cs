using System.Security.Cryptography;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Nodes;
using OvirtSpm.EndToEnd.Qemu;
using static OvirtSpm.EndToEnd.Proxmox.ProxmoxCluster;

namespace OvirtSpm.EndToEnd.Proxmox;

[Trait("suite", "proxmox")]
public sealed class ProxmoxPluginTests
{
    [Fact]
    public async Task Perl_and_perlcritic_find_nothing()
    {
        var (folder, critic) = (ProxmoxHost.Plugin, QemuTool.Need("perlcritic", "libperl-critic-perl"));
        await QemuTool.RunAsync(critic, "--profile", $"{folder}/perlcriticrc", $"{folder}/PVE");
        foreach (var file in Directory.GetFiles(folder, "*.pm", SearchOption.AllDirectories))
        {
            var said = await CliTool.RunAsync("perl", "-Tc", $"-I{folder}", $"-I{ProxmoxHost.Scripts}", "-MStandIn", file);
            Assert.Equal($"{file} syntax OK\n", said);
        }
    }

    [Fact]
    public async Task Calls_can_be_repeated_across_a_crash_of_the_node_and_bad_ones_get_one_line()
    {
        await using var cluster = await StartAsync();
        var host = cluster.Other;
        var (disk, freed) = (await host.AllocateAsync(8), await host.AllocateAsync(8));
        Assert.Equal(("san:vm-100-disk-0.qcow2", "san:vm-100-disk-1.qcow2"), (disk, freed));
        var (file, content) = (cluster.Nodes.Run.At("elsewhere.raw"), RandomNumberGenerator.GetBytes(8 << 20));
        await File.WriteAllBytesAsync(file, content);
        await host.CallAsync("activate", disk);
        await host.CallAsync("convert", file, disk);
        await host.CallAsync("volume_snapshot", disk, "kept");
        await host.CallAsync("volume_snapshot", disk, "deleted");

        var first = await RepeatAsync(host, disk, freed);
        host.Node.Freeze();
        await host.RefusedAsync("did not respond in time.*spm status", "status");
        await host.Node.KillAsync();
        await host.RefusedAsync("cannot connect.*systemctl start spm-node", "status");
        host.Node = await host.Node.RestartAsync(keepsPort: true);
        await NodeCluster.AcquaintedAsync([host.Node, cluster.Spm.Node]);
        Assert.Equal(first, await RepeatAsync(host, disk, freed));

        var clone = await host.AllocateAsync(12, vm: 101);
        await host.CallAsync("activate", clone);
        await host.CallAsync("convert", disk, clone, "kept");
        Assert.Equal("san:vm-102-disk-0.qcow2", $"{await cluster.Spm.CallAsync("rename_volume", clone, 102)}");
        Assert.True(File.ReadAllBytes(await cluster.ExportAsync("san:vm-102-disk-0.qcow2")).AsSpan().StartsWith(content));
        await RefusalsAsync(cluster, disk);
    }

    /// <summary>The benchmark of docs/internals/performance.md.</summary>
    [Fact(Explicit = true)]
    public async Task A_thousand_disks_are_listed()
    {
        await using var cluster = await StartAsync();
        for (var vm = 1000; vm < 2000; vm++)
        {
            await cluster.Spm.AllocateAsync(1, vm, name: $"vm-{vm}-disk-0");
        }
        foreach (var (host, role) in new[] { (cluster.Spm, "the SPM"), (cluster.Other, "another host") })
        {
            Assert.Equal(1000, (await host.CallAsync("list")).AsArray().Count);
            foreach (var call in new[] { "status", "list" })
            {
                List<double> times = [];
                while (times.Count < 21)
                {
                    var (_, log, seconds) = await host.TryAsync(call);
                    Assert.Empty(log);
                    times.Add(1000 * seconds);
                }
                times.Sort();
                NodeCluster.Report($"figure: {call} with 1,000 disks on {role}: median {times[10]:0} ms, slowest {times[^1]:0} ms");
            }
        }
    }

    /// <returns>The replies, each of which was given twice.</returns>
    static async Task<List<string>> RepeatAsync(ProxmoxHost host, string disk, string freed)
    {
        object[][] calls =
        [
            ["activate", disk], ["deactivate", disk], ["vdisk_free", freed], ["volume_snapshot_delete", disk, "deleted"],
            ["volume_snapshot_rollback", disk, "kept"], ["volume_resize", disk, 12 << 20], ["volume_size_info", disk], ["path", disk],
            ["activate", disk],
        ];
        List<string> replies = [];
        foreach (var call in calls)
        {
            replies.Add($"{await host.CallAsync($"{call[0]}", call[1..])}");
            Assert.Equal(replies[^1], $"{await host.CallAsync($"{call[0]}", call[1..])}");
        }
        await host.RefusedAsync("already exists", "vdisk_alloc", "san", 100, "qcow2", AliasOf(disk), 8192);
        await host.RefusedAsync("already has a snapshot", "volume_snapshot", disk, "kept");
        await host.CallAsync("activate", disk);
        Assert.Equal(12 << 20, (int)Assert.Single((await host.CallAsync("list")).AsArray())!["size"]!);
        Assert.Equal(1, (int)(await host.CallAsync("status"))["shared"]!);
        return replies;
    }

    static async Task RefusalsAsync(ProxmoxCluster cluster, string disk)
    {
        const string Elsewhere = "containers and TPM state.*Choose another storage";
        var host = cluster.Other;
        await host.CallAsync("own", 200, host.Name, "lxc");
        await host.RefusedAsync(Elsewhere, "vdisk_alloc", "san", 200, "raw", null, 8192);
        await host.RefusedAsync(Elsewhere, "vdisk_alloc", "san", 100, "raw", null, 4096);
        await host.RefusedAsync(Elsewhere, "map_volume", disk);
        Assert.Equal("san:vm-100-cloudinit.raw", await host.AllocateAsync(4, format: "raw", name: "vm-100-cloudinit"));
        await host.CallAsync("volume_resize", "san:vm-100-cloudinit.raw", 8 << 20);
        await host.RefusedAsync("Use qcow2", "vdisk_alloc", "san", 100, "vmdk", null, 8192);
        await host.RefusedAsync("must have the form", "vdisk_alloc", "san", 100, "qcow2", "vm-101-disk-0.raw", 8192);
        await host.RefusedAsync("not a valid disk name", "vdisk_alloc", "san", 100, "qcow2", "vm-100-my disk", 8192);
        await host.RefusedAsync("already exists", "rename_volume", disk, 102, "vm-102-disk-0.qcow2");
        await host.RefusedAsync("has no snapshot", "volume_snapshot_rollback", disk, "deleted");
        Assert.Equal(0, (int)await host.CallAsync("volume_has_feature", "clone", disk));
        Assert.Equal(1, (int)await host.CallAsync("volume_has_feature", "copy", disk, "kept"));

        await cluster.SpmAsync($"snapshot create {AliasOf(disk)} --name ours", refusal: "it is flat");
        await cluster.SpmAsync($"volume create --parent {AliasOf(disk)}", refusal: "it is flat");
        await cluster.SpmAsync("volume create --size 8M --alias vm-103-disk-0.qcow2");
        await cluster.SpmAsync("volume create --parent vm-103-disk-0.qcow2 --flat", refusal: "cannot have a parent");
        await host.RefusedAsync("not a flat volume", "vdisk_free", "san:vm-103-disk-0.qcow2");
        Assert.Empty((await host.CallAsync("list", 103)).AsArray());
    }
}

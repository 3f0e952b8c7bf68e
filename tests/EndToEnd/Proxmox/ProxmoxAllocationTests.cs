using System.Text.Json.Nodes;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Nodes;
using static OvirtSpm.EndToEnd.Proxmox.ProxmoxCluster;

namespace OvirtSpm.EndToEnd.Proxmox;

[Trait("suite", "proxmox")]
public sealed class ProxmoxAllocationTests
{
    [Fact]
    public async Task New_volumes_are_thin_have_their_exact_size_and_show_no_deleted_disk()
    {
        await using var cluster = await StartAsync();
        var host = cluster.Other;
        var deleted = await host.AllocateAsync(64, vm: 200, format: "raw");
        await host.IoAsync(deleted, "write -P 90 0 64M");
        await host.CallAsync("vdisk_free", deleted);

        var disk = $"{await host.CallAsync("vdisk_alloc", "san", 100, "qcow2", null, 8193)}";
        Assert.Equal(disk, $"{await host.CallAsync("vdisk_create_base", disk)}");
        Assert.Equal(1, (int)await host.CallAsync("volume_has_feature", "sparseinit", disk));
        await host.IoAsync(disk, "write 0 1k", "read -P 0 1k 8M");
        await AssertSizeAsync(cluster, disk, 8193 << 10);
        await host.CallAsync("volume_resize", disk, 8194 << 10);
        await AssertSizeAsync(cluster, disk, 8194 << 10);
        await host.RefusedAsync("cannot be shrunk", "volume_resize", disk, 8193 << 10, 1);
        await host.RefusedAsync("machine version 10.0", "live_restore", disk);

        var memory = await host.AllocateAsync(64 << 10, format: "raw", name: "vm-100-state-thin");
        await host.IoAsync(memory, "read -P 0 0 32M", "write -P 1 0 1000");
        await host.IoAsync(memory, "read -P 1 0 1000", "read -P 0 1000 1M");
        await AssertNoDiskAsync(host, memory);
        await cluster.SpmAsync("volume create --size 8M --format raw --no-zero --flat --alias vm-100-state-thick.raw");
        await host.IoAsync("san:vm-100-state-thick.raw", "write -P 1 0 1M", "read -P 1 0 1M");
        await AssertNoDiskAsync(host, "san:vm-100-state-thick.raw");
    }

    [Fact]
    public async Task A_disk_in_a_directory_can_only_be_copied_away()
    {
        const string Disk = "san:vm-100-disk-0.qcow2";
        await using var cluster = await StartAsync("file");
        var host = cluster.Other;
        await host.RefusedAsync("not on a LUN", "vdisk_alloc", "san", 100, "qcow2", null, 8192);
        await cluster.SpmAsync($"volume create --size 8M --flat --alias {AliasOf(Disk)}");
        await host.RefusedAsync("not on a LUN", "start", Disk);
        await host.IoAsync(Disk, "read -P 0 0 8M");
        await cluster.Spm.RefusedAsync("not on a LUN", "activate", Disk);
        await cluster.Spm.RefusedAsync("may be in use.*spm volume detach", "vdisk_free", Disk);
        await cluster.SpmAsync($"volume detach {AliasOf(Disk)}");
        await host.CallAsync("vdisk_free", Disk);
        Assert.Empty((await host.CallAsync("list")).AsArray());
    }

    [Fact(Explicit = true)]
    public async Task A_disk_that_a_task_left_attached_is_not_blocked_by_the_death_of_its_host()
    {
        await using var cluster = await StartAsync();
        var disk = await cluster.Other.AllocateAsync(8);
        await using (var task = new ProxmoxHost(cluster.Nodes, cluster.Other.Node))
        {
            await task.CallAsync("activate", disk);
        }
        await NodeCluster.WaitAsync("the attachment has expired", async () => (await cluster.VolumeAsync(disk)).ActiveOn is []);
        await cluster.Other.Node.KillAsync();
        await cluster.Spm.IoAsync(disk, "write 0 1M");
    }

    static async Task AssertSizeAsync(ProxmoxCluster cluster, string disk, long bytes)
    {
        await cluster.Other.CallAsync("activate", disk);
        var info = await CliTool.RunAsync("qemu-img", "info", "--output=json", $"{await cluster.Other.CallAsync("path", disk)}");
        Assert.Equal(bytes, (long)JsonNode.Parse(info)!["virtual-size"]!);
        Assert.Equal(bytes, new FileInfo(await cluster.ExportAsync(disk)).Length);
        Assert.Equal(bytes, (long)await cluster.Other.CallAsync("volume_size_info", disk));
    }

    static async Task AssertNoDiskAsync(ProxmoxHost host, string memory)
    {
        foreach (var machine in new[] { 9, 10 })
        {
            await host.CallAsync("machine", machine);
            await host.RefusedAsync("holds saved memory", "start", memory);
        }
        await host.RefusedAsync("holds saved memory", "rename_volume", memory, 101);
        Assert.Equal(0, (int)await host.CallAsync("volume_has_feature", "copy", memory));
        await host.CallAsync("vdisk_free", memory);
    }
}

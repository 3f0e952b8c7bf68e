using OvirtSpm.Contracts;
using OvirtSpm.Lab.Hosts;

namespace OvirtSpm.Lab;

/// <summary>The default on real hosts: libvirt's guests on device-mapper.</summary>
[Collection(nameof(SharedHost))]
[Trait("suite", "lab-maps")]
public class MappedLibvirtTests(SharedHost shared)
{
    [Fact]
    public async Task A_guest_keeps_its_data_through_growth_a_snapshot_a_node_restart_and_a_partition_scan()
    {
        LabLibvirt.SkipUnlessInstalled();
        Assert.SkipUnless(File.Exists("/usr/sbin/parted"), "parted: it scans all block devices (Debian package parted)");
        await shared.UseAsync(async pool =>
        {
            var node = await pool.LeaderAsync();
            var volume = await pool.CreateVolumeAsync(node);
            var libvirt = await LabLibvirt.StartAsync(node);
            var path = await libvirt.StartOnVolumeAsync(volume);
            await node.Host.DoAsync($"test -b {path}");
            var first = await GrowAsync(libvirt, volume);

            var top = (await node.WorkAsync(new GuestWork.Snapshot("a") { Guest = "vm" })).Volume;
            await node.SignalAsync("KILL");
            await LabWait.UntilAsync(LabWait.Patience, () => "the node has exited", () => Task.FromResult(node.HasEnded));
            await libvirt.IoAsync("write -P 9 1000M 1M");
            // parted waits out the hold limit on several maps.
            node = await pool.RestartAsync(node, "--hold-limit 2");
            await libvirt.WatchedAsync(top);

            // mknodes stands in for udev.
            Assert.Contains("-spmhold", await node.Host.DoAsync("dmsetup mknodes; parted --script --list 2>&1 || true"));
            await libvirt.IoAsync("write -P 8 1001M 1M", first, "read -P 9 1000M 1M", "read -P 8 1001M 1M");

            Assert.Contains(path, await libvirt.VirshAsync("'destroy vm; domblklist vm; undefine vm'"));
            await libvirt.UnmappedAsync(volume, top);
            await node.Host.DoAsync($"until test -S {path}; do sleep 1; done; kill $(cat /run/libvirtd.pid)");
        });
    }

    [Fact(Explicit = true)]
    public async Task G4_a_guest_with_a_snapshot_migrates_to_another_kernel_and_back()
    {
        LabLibvirt.SkipUnlessInstalled();
        await using var pool = await LabPool.CreateAsync(2, options: "--messages http", activation: "auto");
        var (spm, other, _) = await pool.PartsAsync();
        var (source, target) = (await LabLibvirt.StartAsync(spm), await LabLibvirt.StartAsync(other));
        var volume = await pool.CreateVolumeAsync(spm);
        await source.StartOnVolumeAsync(volume);
        await source.IoAsync("write -P 7 1000M 1M");
        var top = (await spm.WorkAsync(new GuestWork.Snapshot("a") { Guest = "vm" })).Volume;
        await source.IoAsync("write -P 8 1001M 1M");

        await MigrateAsync(other);
        var read = await GrowAsync(source, top);
        await MigrateAsync(spm);
        await source.IoAsync("write -P 9 1002M 1M", read, "read -P 7 1000M 1M", "read -P 8 1001M 1M", "read -P 9 1002M 1M");

        async Task MigrateAsync(LabNode to)
        {
            await source.VirshAsync($"migrate --live vm qemu+tcp://{to.Host.Address}/system tcp://{to.Host.Address}");
            await source.UnmappedAsync(volume, top);
            await target.WatchedAsync(top);
            Assert.Equal(2, (await to.StatusAsync())!.Active.Count(layer => layer.Socket.StartsWith("/dev/", StringComparison.Ordinal)));
            (source, target) = (target, source);
        }
    }

    [Fact(Explicit = true)]
    public async Task R15_an_idle_guest_whose_image_fills_its_last_extent_migrates_with_its_bitmap()
    {
        LabLibvirt.SkipUnlessInstalled();
        await using var pool = await LabPool.CreateAsync(2, options: "--messages http", activation: "auto");
        var (spm, other, _) = await pool.PartsAsync();
        var (source, target) = (await LabLibvirt.StartAsync(spm), await LabLibvirt.StartAsync(other));
        var volume = await pool.CreateVolumeAsync(spm);
        await spm.ActivateAsync(volume);
        // The volume's own map causes no extend. With its tables, the image ends 192 KiB before the extent.
        await spm.Host.DoAsync(
            $"dmsetup mknodes; qemu-io -f qcow2 -t none /dev/mapper/*{volume.Replace("-", "--")} -c 'write -P 7 0 {(128 << 10) - 512}k'");
        await spm.DoAsync("POST", $"/v1/volumes/{volume}/deactivate");
        await source.StartOnVolumeAsync(volume);
        await spm.Host.DoAsync("""
            virsh -c qemu:///system qemu-monitor-command vm \
                '{"execute":"block-dirty-bitmap-add","arguments":{"node":"libvirt-1-format","name":"kept","persistent":true}}' | grep return
            """);

        await source.VirshAsync($"migrate --live vm qemu+tcp://{other.Host.Address}/system tcp://{other.Host.Address}");

        await target.WatchedAsync(volume);
        Assert.Contains("\"kept\"", await target.VirshAsync("qemu-monitor-command vm query-named-block-nodes"));
        Assert.DoesNotContain("read past the end", spm.Log);
    }

    [Fact(Explicit = true)]
    public async Task A_guest_that_is_imported_with_the_page_cache_is_mapped_only_from_its_next_start()
    {
        LabLibvirt.SkipUnlessInstalled();
        await using var pool = await LabPool.CreateAsync(1, activation: "auto");
        var node = await pool.LeaderAsync();
        var libvirt = await LabLibvirt.StartAsync(node);
        await node.Host.DoAsync("truncate -s 64M /tmp/local");
        await libvirt.StartGuestAsync("file", "<source file='/tmp/local'/><driver type='raw'/>");
        await libvirt.IoAsync("write -P 1 1M 1M");

        await node.Host.DoAsync("/usr/local/bin/spm guest import vm");
        await libvirt.WatchedAsync(Assert.Single(await libvirt.GetAsync<VolumeReply[]>("volumes"), one => one.Guest is null).Volume);
        await node.WorkAsync(new GuestWork.Snapshot("a") { Guest = "vm" });
        await libvirt.IoAsync("write -P 2 2M 1M");
        Assert.Contains("No devices found", await node.Host.DoAsync("dmsetup ls"));

        await libvirt.VirshAsync("'destroy vm; start vm'");
        await node.Host.DoAsync("test -b /run/spm/disks/vm-vda.*");
        await libvirt.IoAsync("read -P 1 1M 1M", "read -P 2 2M 1M");
    }

    /// <summary>Writes until the node has extended the volume.</summary>
    /// <returns>The request that verifies the last write.</returns>
    static async Task<string> GrowAsync(LabLibvirt libvirt, string volume)
    {
        var allocated = (await libvirt.WatchedAsync(volume)).AllocatedBytes;
        var mebibytes = 0;
        do
        {
            await libvirt.IoAsync($"write -P 1 {1 + mebibytes}M 40M");
            mebibytes += 40;
        }
        while ((await libvirt.WatchedAsync(volume)).AllocatedBytes == allocated);
        return $"read -P 1 {1 + mebibytes - 40}M 40M";
    }
}

using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Demo;
using OvirtSpm.EndToEnd.Guest;
using OvirtSpm.EndToEnd.Nbd;
using static OvirtSpm.Tests.Shared.Refusals;

namespace OvirtSpm.EndToEnd.Nodes;

/// <summary>Nodes on a domain in a directory; the guests open the files themselves.</summary>
[Trait("suite", "guests")]
public sealed class NodeShareTests
{
    static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_guest_writes_on_whatever_becomes_of_the_nodes_and_nobody_else_gets_its_disk()
    {
        DemoTools.Need("qemu-system-x86_64");
        await using var cluster = await NodeCluster.InDirectoryAsync();
        var nodes = await cluster.StartAsync(1, 2, 3);
        var spm = await NodeCluster.LeaderAsync(nodes);
        TestNode[] others = [.. nodes.Where(node => node != spm)];
        var volume = await NodeCluster.CreateVolumeAsync(spm, 1L << 30);
        var active = await others[0].Client.ActivateAsync($"{volume}", readOnly: false);
        await using var qemu = await cluster.StartQemuAsync("guest", active);
        var disk = await qemu.OpenDiskAsync(Stop);
        var guest = new GuestData(volume, disk);
        await guest.WriteAsync(0, 100);

        await RefusedAsync("is active for writing on 'host", () => others[1].Client.ActivateAsync($"{volume}", readOnly: false));
        await RefusedAsync("is active on 'host", () => spm.Client.AskAsync(new DeleteVolumeRequest($"{volume}")));
        await RefusedAsync("is in use by a program that has its file open", () => others[0].Client.DeactivateAsync($"{volume}"));

        // Both the SPM and the guest's own node die, and the third is stopped: the guest needs none of them.
        others[1].Freeze();
        await Task.WhenAll(spm.KillAsync(), others[0].KillAsync());
        await guest.WriteAsync(100, 100).WaitAsync(Hang.Limit);
        others[1].Thaw();
        var successor = await NodeCluster.LeaderAsync([others[1]]);
        await RefusedAsync(" is ", () => successor.Client.AskAsync(new DeleteVolumeRequest($"{volume}")));
        var back = await others[0].RestartAsync();
        Assert.Equal($"{volume}", Assert.Single((await back.Client.StatusAsync()).Active).Volume);
        await guest.FlushAsync();
        await guest.ReadBackAsync(0, 200);
        await disk.DisposeAsync();
        await qemu.QuitAsync(Stop);

        // From host to host, as a person does it.
        await NodeCluster.AcquaintedAsync([back, successor]);
        var handed = await cluster.SpmAsync("volume", "handover", $"{volume}", "--url", back.Url, "--to", $"host{successor.HostId}", "--print", "path");
        Assert.True(handed.ExitCode == 0, handed.Errors);
        Assert.Empty((await back.Client.StatusAsync()).Active);
        Assert.Contains("No errors", await NbdTool.RunAsync("qemu-img", "check", handed.Output.Trim()), StringComparison.Ordinal);
        await successor.Client.DeactivateAsync($"{volume}");
        await successor.Client.AskAsync(new DeleteVolumeRequest($"{volume}"));
        Assert.False(File.Exists(handed.Output.Trim()));
    }

    [Fact(Explicit = true)]
    public async Task A_full_file_system_pauses_a_guest_and_space_lets_it_go_on()
    {
        const uint EndSector = 128 * 1024; // 64 MiB
        DemoTools.Need("qemu-system-x86_64", "mkfs.ext4");
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "mounting a small file system needs root");
        using var small = await SmallFileSystem.MountAsync(50L << 20);
        await using var cluster = await NodeCluster.InDirectoryAsync(small.Path);
        var node = await cluster.StartAsync(1);
        await NodeCluster.LeaderAsync([node]);
        Assert.Equal("file", (await node.Client.StatusAsync()).Kind);
        var volume = await NodeCluster.CreateVolumeAsync(node, EndSector * 512L);
        var active = await node.Client.ActivateAsync($"{volume}", readOnly: false);
        var (boot, serial, qmp) = (cluster.Run.At("boot"), cluster.Run.At("serial"), cluster.Run.At("qmp"));
        await File.WriteAllBytesAsync(boot, BootSectorGuest.BootDisk(0, EndSector), Stop);
        var guest = await cluster.Children.StartAsync(
            "guest", "qemu-system-x86_64",
            [
                "-nodefaults", "-display", "none", "-qmp", $"unix:{qmp},server=on,wait=off",
                .. active.Disk!.BlockDevices.SelectMany(option => new[] { "-blockdev", option }), .. BootSectorGuest.Arguments(boot, active.Disk.Node, serial),
            ]);
        await node.Client.WatchGuestAsync(new WatchGuestRequest(qmp, "guest"));

        await NodeCluster.WaitAsync("the guest stands", async () =>
            Assert.Single(await node.Client.GuestsAsync()) is { State: "io-error", Disks: [{ State: "paused" }] });
        Assert.Contains((await node.Client.StatusAsync()).Warnings, warning => warning.Contains("is full", StringComparison.Ordinal));
        small.MakeRoom();
        await NodeCluster.WaitAsync("the guest is done", () => Task.FromResult(BootSectorGuest.Said(serial).EndsWith('#')));
        Assert.DoesNotContain('!', BootSectorGuest.Said(serial));
        Assert.True(await guest.EndAsync(Hang.Limit));
        await node.Client.DeactivateAsync($"{volume}");
    }

    [Fact(Explicit = true)]
    public async Task A_snapshot_and_its_parent_move_between_a_LUN_and_a_directory_while_both_pools_run()
    {
        DemoTools.Need("qemu-img", "qemu-io", "qemu-storage-daemon");
        await using var lun = await NodeCluster.CreateAsync();
        await using var directory = await NodeCluster.InDirectoryAsync();
        var (there, here) = (await lun.StartAsync(1), await directory.StartAsync(1));
        await Task.WhenAll(NodeCluster.LeaderAsync([there]), NodeCluster.LeaderAsync([here]));
        var raw = lun.Run.At("raw");
        var bytes = new byte[9 << 20];
        new Random(1).NextBytes(bytes);
        await File.WriteAllBytesAsync(raw, bytes, Stop);
        await DoneAsync(lun, "volume", "import", raw, "--format", "raw", "--alias", "disk", "--url", there.Url);
        await DoneAsync(lun, "volume", "create", "--parent", "disk", "--alias", "top", "--url", there.Url);

        await DoneAsync(lun, "volume", "move", "top", "--url", there.Url, "--to-url", here.Url);
        Assert.Empty(await there.Client.AskAsync(new ListVolumesRequest()));
        Assert.All(await here.Client.AskAsync(new ListVolumesRequest()), volume => Assert.Equal("ready", volume.State));
        await SameAsync(directory, here);
        await DoneAsync(lun, "volume", "move", "top", "--url", here.Url, "--to-url", there.Url);
        Assert.Empty(await here.Client.AskAsync(new ListVolumesRequest()));
        Assert.Empty(Directory.GetFileSystemEntries(Path.Combine(directory.Lun, directory.Domain, "images")));
        await SameAsync(lun, there);

        async Task SameAsync(NodeCluster cluster, TestNode node)
        {
            var out_ = cluster.Run.At($"out-{Guid.NewGuid():N}");
            await DoneAsync(cluster, "volume", "export", "top", out_, "--format", "raw", "--url", node.Url);
            Assert.Contains("identical", await NbdTool.RunAsync("qemu-img", "compare", "-f", "raw", "-F", "raw", raw, out_), StringComparison.Ordinal);
        }
    }

    static async Task DoneAsync(NodeCluster cluster, params string[] arguments)
    {
        var outcome = await cluster.SpmAsync(arguments);
        Assert.True(outcome.ExitCode == 0, outcome.Errors);
    }
}

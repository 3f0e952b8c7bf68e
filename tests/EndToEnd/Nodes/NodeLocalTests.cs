using System.Text.Json;
using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Demo;
using OvirtSpm.EndToEnd.Guest;
using OvirtSpm.EndToEnd.Qemu;
using OvirtSpm.Monitor.Qmp;

namespace OvirtSpm.EndToEnd.Nodes;

/// A node on a host's own disk, with a real guest.
[Trait("suite", "local")]
public class NodeLocalTests
{

    static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_guest_outlives_its_node_stands_when_the_disk_is_full_and_goes_on_when_there_is_space()
    {
        const uint EndSector = 128 * 1024; // 64 MiB
        DemoTools.Need("qemu-system-x86_64", "mkfs.btrfs");
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "mounting a small file system needs root");
        using var small = await SmallFileSystem.MountAsync(50L << 20, btrfs: true);
        var place = Path.Combine(small.Path, "fast");
        Directory.CreateDirectory(place);
        await using var cluster = NodeCluster.On(place, "");
        var made = await cluster.SpmAsync("domain", "create", "--kind", "btrfs", "--domain", place, "--json");
        Assert.True(made.ExitCode == 0, made.Errors);
        Assert.Equal("btrfs", JsonDocument.Parse(made.Output).RootElement.GetProperty("kind").GetString());
        var node = await cluster.StartAsync(1);
        var volume = await node.Client.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, EndSector * 512L, "raw", "db"));
        var active = await node.Client.ActivateAsync("db", readOnly: false);
        var (boot, serial, qmp) = (cluster.Run.At("boot"), cluster.Run.At("serial"), cluster.Run.At("qmp"));
        await File.WriteAllBytesAsync(boot, BootSectorGuest.BootDisk(0, EndSector), Stop);
        var guest = await cluster.Children.StartAsync(
            "guest", "qemu-system-x86_64",
            [
                "-nodefaults", "-display", "none", "-qmp", $"unix:{qmp},server=on,wait=off",
                .. active.Disk!.BlockDevices.SelectMany(option => new[] { "-blockdev", option }), .. BootSectorGuest.Arguments(boot, active.Disk.Node, serial),
            ]);
        await node.Client.WatchGuestAsync(new WatchGuestRequest(qmp, "guest"));
        Assert.Contains("is active on this host", (await Assert.ThrowsAsync<Refusal>(() => node.Client.AskAsync(new DeleteVolumeRequest("db")))).Message);

        // The next life of the node knows its volumes and its guests.
        await node.KillAsync();
        node = await node.RestartAsync();
        await NodeCluster.WaitAsync("the guest stands", async () =>
            Assert.Single(await node.Client.GuestsAsync()) is { State: "io-error", Disks: [{ State: "paused" }] });
        Assert.Contains((await node.Client.StatusAsync()).Warnings, warning => warning.Contains("is full", StringComparison.Ordinal));
        small.MakeRoom();
        await NodeCluster.WaitAsync("the guest is done", () => Task.FromResult(BootSectorGuest.Said(serial).EndsWith('#')));
        Assert.DoesNotContain('!', BootSectorGuest.Said(serial));

        await node.Client.AskAsync(new VolumeChange.Resize(96 << 20) { Volume = "db" });
        await node.Client.ForgetGuestAsync("guest");
        await using var monitor = await QmpSession.OpenAsync(await new QemuMonitorSocket(qmp).ConnectAsync(Stop), QmpLimits.Default, TimeProvider.System, Stop);
        Assert.Equal(96 << 20, (await monitor.ExecuteAsync("query-block", null, Stop))[1].GetProperty("inserted").GetProperty("image").GetProperty("virtual-size").GetInt64());
        Assert.True(await guest.EndAsync(Hang.Limit));
        await node.Client.DeactivateAsync(volume.Volume);
        await node.Client.AskAsync(new DeleteVolumeRequest("db"));
        await node.EndAsync();
    }
}

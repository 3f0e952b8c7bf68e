using OvirtSpm.Contracts;
using OvirtSpm.DataPath.Nbd.Client;
using OvirtSpm.EndToEnd.Demo;
using OvirtSpm.EndToEnd.Nodes.Faults;
using OvirtSpm.Linux.Processes;
using OvirtSpm.Linux.Rings;

namespace OvirtSpm.EndToEnd.Nodes;

/// <summary>A guest's write hangs in the kernel, on the domain's second device. Leases go on, so only the ring's write can keep a lock or a count.</summary>
[Trait("suite", "guests")]
public sealed class NodeRingTests
{
    [Fact]
    public async Task R7_R8_a_write_that_hangs_in_a_ring_keeps_its_volume_and_the_lock_of_its_killed_node()
    {
        DemoTools.NeedRoot();
        Assert.SkipWhen(Ring.WhyUnavailable() is not null, "io_uring: this kernel or container refuses it");
        await using var cluster = await NodeCluster.CreateAsync(killTimer: false);
        using var second = LoopDevice.Attach(NodeDevicesTests.Sparse(cluster.Run.At("second"), 4L << 30), 512, writable: true);
        using var hold = WriteHold.TryCreate(second.Path);
        Assert.SkipWhen(hold is null, "holding writes back needs the block controller of control groups");
        var node = await cluster.StartAsync(1, "--device", second.Path, "--activation", "auto");
        await NodeCluster.LeaderAsync([node]);
        Assert.Equal(new DataPathReply("nbd", "io_uring", "the LUN is a file", null), (await node.Client.StatusAsync()).DataPath);
        await NodeCluster.CreateVolumeAsync(node, (await node.Client.StatusAsync()).FreeBytes!.Value, "raw", noZero: true);
        await node.Client.AskAsync(new AddDeviceRequest(second.Path));
        var volume = await NodeCluster.CreateVolumeAsync(node, 128 << 20, "raw", noZero: true);
        var active = await node.Client.ActivateAsync($"{volume}", readOnly: false);

        Assert.True(hold.TryAdd(node.Process.Pid));
        hold.Hold();
        await using var disk = await NbdClient.ConnectAsync(active.Socket, "", default);
        var writing = new GuestData(volume, disk).WriteAsync(1);
        // Sent behind the write, so that has reached the kernel. The ring goes on beside it.
        Assert.Equal(0u, await disk.ReadAsync(0, new byte[512], default));
        var kept = await cluster.SpmAsync("volume", "deactivate", $"{volume}", "--force", "--url", node.Url);
        Assert.Contains("1 writes are still in flight", kept.Errors);
        await Assert.ThrowsAnyAsync<IOException>(() => writing);

        await node.KillAsync().WaitAsync(Hang.Limit);
        var early = await cluster.SpmAsync([.. cluster.Arguments(1), "--device", second.Path]);
        Assert.Contains("another process on this machine has used host id 1", early.Errors);
        Assert.DoesNotContain("serving volume", early.Errors);

        hold.LetGo();
        await (await node.RestartAsync()).SaysAsync($"serving volume {volume} again");
        await using var again = await NbdClient.ConnectAsync(active.Socket, "", default);
        // It did land, after its process had gone.
        await new GuestData(volume, again).ReadBackAsync(1, 1);
    }
}

using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Demo;
using OvirtSpm.EndToEnd.Lvm;
using OvirtSpm.EndToEnd.Nodes;
using OvirtSpm.EndToEnd.Sanlock;

namespace OvirtSpm.EndToEnd.Live;

/// <summary>LUNs are added, enlarged, drained and removed below a guest that writes and verifies.</summary>
[Trait("suite", "guests")]
public sealed class LiveLunTests
{
    const long Gib = 1L << 30;

    [Fact(Explicit = true)]
    public Task A_LUN_is_replaced_while_the_guest_writes() => ReplaceAsync(async (pool, lun) =>
    {
        // The command is killed at the first of the two disks' snapshots.
        var started = new TaskCompletionSource<System.Diagnostics.Process>();
        var killed = pool.Guest.Relay.At("transaction", isRun: true, async () => (await started.Task).Kill());
        using var command = Cli.CliSpm.Start("domain", "drain-device", lun, "--url", pool.Nodes[0].Url);
        started.SetResult(command);
        await killed;
        var task = (await pool.SpmAsync<TaskReply[]>("task list")).Single(one => one.Kind == "drain-device");
        Assert.Equal("done", (await pool.UntilAsync(task)).State);
    });

    [Fact(Explicit = true)]
    public Task A_LUN_is_replaced_although_either_node_is_killed_again_and_again() => ReplaceAsync(async (pool, lun) =>
    {
        for (var round = 0; round < 6; round++)
        {
            var from = (await pool.Host.Client.AskAsync(new GetDomainRequest())).Seqno;
            var draining = pool.Cluster.SpmAsync("domain", "drain-device", lun, "--url", pool.Nodes[0].Url);
            await NodeCluster.WaitAsync("the drain has made progress", async () =>
                draining.IsCompleted || (await pool.Host.Client.AskAsync(new GetDomainRequest())).Seqno >= from + 2 + round % 3);
            await pool.Nodes[round % 2].KillAsync();
            await pool.RestartAsync(round % 2, keepsPort: true);
            NodeCluster.Report($"round {round}: {await draining}");
            await NodeCluster.AcquaintedAsync(pool.Nodes);
            await pool.SettledAsync();
            await pool.Guest.WritesOnAsync();
        }
        var last = await pool.Cluster.SpmAsync("domain", "drain-device", lun, "--url", pool.Nodes[0].Url);
        NodeCluster.Report($"last round: {last}");
        Assert.True(last.ExitCode == 0, last.Excerpt);
        // A drain whose node was killed before it had labeled its snapshot leaves it to the user.
        foreach (var advised in last.Errors.Split('\'').Where(part => part.StartsWith("spm snapshot delete ", StringComparison.Ordinal)))
        {
            await pool.SpmAsync(advised["spm ".Length..]);
        }
    });

    [Fact(Explicit = true)]
    public async Task Snapshots_and_backups_avoid_a_LUN_that_the_guests_host_lacks()
    {
        DemoTools.Need("qemu-system-x86_64");
        var (cluster, nodes) = (await NodeCluster.CreateAsync(10 * Gib), new TestNode[2]);
        await using var pool = new LivePool(cluster, nodes, new LiveMachine(cluster, "db"));
        var hidden = NodeDevicesTests.Sparse(cluster.Run.At("hidden"), 20 * Gib);
        nodes[0] = await NodeCluster.LeaderAsync([await cluster.StartAsync(1, "--device", hidden)]);
        await pool.SpmAsync("volume create --alias db --size 100M");
        await pool.SpmAsync($"domain add-device {hidden} --force");
        File.Move(hidden, cluster.Run.At("elsewhere"));
        nodes[1] = await cluster.StartAsync(2);
        await NodeCluster.LeaderAsync(nodes);
        await NodeCluster.AcquaintedAsync(nodes);
        await pool.Guest.StartAsync(pool.Host);

        await pool.RunAsync(new GuestWork.Snapshot("s1"));
        await pool.BackUpAsync(new GuestWork.Backup("c1"));

        await pool.WarningAsync("is not visible to this host");
        await pool.Guest.WritesOnAsync();
    }

    static async Task ReplaceAsync(Func<LivePool, string, Task> drain)
    {
        DemoTools.Need("qemu-system-x86_64");
        Assert.SkipWhen(LvmTool.Missing() is not null, $"{LvmTool.Missing()}");
        SanlockTool.SkipWhenMissing();
        var (cluster, nodes) = (await NodeCluster.CreateAsync(10 * Gib, ioTimeout: 2), new TestNode[2]);
        await using var pool = new LivePool(cluster, nodes, new LiveMachine(cluster, ["db", "raw"]));
        var old = NodeDevicesTests.Sparse(cluster.Run.At("old"), 20 * Gib);
        var fresh = NodeDevicesTests.Sparse(cluster.Run.At("new"), 10 * Gib);
        var started = await Task.WhenAll(((int[])[1, 2]).Select(id => cluster.StartAsync(id, "--device", old, "--device", fresh)));
        var leader = await NodeCluster.LeaderAsync(started);
        (nodes[0], nodes[1]) = (leader, started.Single(node => node != leader));
        await NodeCluster.AcquaintedAsync(nodes);
        await pool.SpmAsync($"domain add-device {old}");
        await pool.SpmAsync("volume create --alias base --size 100M");
        await leader.Client.AskAsync(new VolumeChange.MakeTemplate { Volume = "base" });
        await pool.SpmAsync("volume create --alias db --parent base");
        await pool.SpmAsync("volume create --alias raw --size 128M --format raw");
        await pool.Guest.StartAsync(pool.Host);
        await pool.RunAsync(new GuestWork.Snapshot("kept"));
        var before = await VolumesAsync(pool);

        await pool.SpmAsync($"domain add-device {fresh}");
        foreach (var lun in (string[])[cluster.Lun, fresh])
        {
            using var file = File.OpenHandle(lun, FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
            RandomAccess.SetLength(file, 12 * Gib);
        }
        var resized = await pool.SpmAsync<ResizeDeviceReply[]>("domain resize-device");
        Assert.Equal([2 * Gib, 0, 2 * Gib], resized.Select(device => device.Bytes - device.BeforeBytes));
        await pool.RefusedAsync($"domain remove-device {old}", "volumes use 512 MiB");
        await drain(pool, old);
        await pool.SpmAsync($"domain remove-device {old}");

        Assert.DoesNotContain(old, nodes.SelectMany(node => Directory.GetFiles($"/proc/{node.Process.Pid}/fd"))
            .Select(descriptor => new FileInfo(descriptor).LinkTarget));
        await File.WriteAllBytesAsync(old, []);
        Assert.Equal(before, await VolumesAsync(pool));
        await pool.VerifyAsync();
        await Task.WhenAll(nodes.Select(node => node.EndAsync()));
        await CheckWithStockToolsAsync(cluster, fresh);
        Assert.Equal(0, (await cluster.SpmAsync("domain", "release", "--domain", cluster.Lun, "--yes")).ExitCode);
        await CheckWithStockToolsAsync(cluster, fresh);
    }

    static async Task<List<string>> VolumesAsync(LivePool pool) =>
        [.. (await pool.SpmAsync<VolumeReply[]>("volume list")).Select(it => $"{it.Volume} {it.Alias} {it.Format} {it.Parent}").Order()];

    static async Task CheckWithStockToolsAsync(NodeCluster cluster, string second)
    {
        using var other = LvmTool.Attach(second);
        using var lvm = LvmTool.Attach(cluster.Lun, 512, other);
        Assert.DoesNotMatch("WARNING: (?!Activation disabled)", lvm.MustRun("vgck", cluster.Domain).Error);
        Assert.Equal(["93", "93"], lvm.Report("pvs", "pv", "-o", "pv_pe_count").Select(pv => pv.GetProperty("pv_pe_count").GetString()));
        var ranges = lvm.Report("lvs", "lv", "-o", "seg_pe_ranges", $"{cluster.Domain}/leases")[0]
            .GetProperty("seg_pe_ranges").GetString()!;
        var spmLease = (130L << 20) + (long.Parse(ranges.Split(':', '-')[^2], null) << 27);
        var (code, leader) = await SanlockTool.DirectAsync("read_leader", "-r", $"{cluster.Domain}:SDM:{lvm.Device}:{spmLease}");
        Assert.Equal((0, cluster.Domain), (code, SanlockTool.Field(leader, "space_name")));
    }
}

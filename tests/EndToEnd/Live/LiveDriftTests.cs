using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Nbd;
using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Live;

/// Another program, such as libvirt, changes a running guest's disk in QEMU.
[Trait("suite", "guests")]
public sealed class LiveDriftTests
{
    [Fact]
    public async Task A_disk_that_QEMU_has_grown_gets_its_size_and_can_be_filled()
    {
        await using var pool = await LivePool.StartAsync("block", 1, "small");
        await pool.Guest.StartAsync(pool.Host);

        await pool.Guest.AskAsync("block_resize", new { NodeName = await TopAsync(pool), Size = 224 << 20 });
        await pool.Guest.FillAsync();

        await NodeCluster.WaitAsync("the pool has the new size", async () =>
            await pool.Host.Client.AskAsync(new GetVolumeRequest("small")) is { VirtualSizeBytes: 224 << 20, State: "ready" });
        await pool.VerifyAsync();
    }

    [Fact]
    public async Task An_external_snapshot_is_warned_of_and_the_disk_is_refused_until_it_is_merged()
    {
        await using var pool = await LivePool.StartAsync("file", 1, "db");
        await pool.Guest.StartAsync(pool.Host);
        var overlay = (await pool.Host.Client.StatusAsync()).Active.Single().Socket + ".habit";

        await pool.Guest.AskAsync(
            "blockdev-snapshot-sync", new { NodeName = await TopAsync(pool), SnapshotFile = overlay, SnapshotNodeName = "habit" });
        await pool.Guest.WritesOnAsync();
        await NodeCluster.WaitAsync("the status warns", async () =>
            (await pool.Host.Client.StatusAsync()).Warnings.Any(text => text.Contains("external snapshot", StringComparison.Ordinal)));
        await pool.Guest.QuitAsync();
        await pool.Host.Client.DeactivateAsync("db");
        await pool.RefusedAsync($"volume export db {pool.Cluster.Run.At("old")} --format raw", overlay);
        await pool.RefusedAsync("volume activate db", overlay);
        await pool.RefusedAsync("snapshot create db", overlay);

        await NbdTool.RunAsync("qemu-img", "commit", overlay);
        File.Delete(overlay);
        await pool.VerifyStoppedAsync();
    }

    [Fact(Explicit = true)]
    public async Task A_checkpoint_outlives_a_merge_while_the_guest_is_off()
    {
        await using var pool = await LivePool.StartAsync("block", 1, "db");
        var to = pool.Cluster.Run.At("backups");
        await pool.SpmAsync("snapshot create db --name old");
        await pool.Guest.StartAsync(pool.Host);
        await pool.SpmAsync($"volume backup db --to {to} --checkpoint c1");
        await pool.Guest.WritesOnAsync(50);
        await pool.Guest.QuitAsync();
        await pool.Host.Client.DeactivateAsync("db");
        var writes = pool.Guest.Writes;

        await pool.SpmAsync("snapshot delete db old");

        await pool.Guest.StartAsync(pool.Host);
        await pool.SpmAsync($"volume backup db --to {to} --checkpoint c2 --since c1");
        await pool.SpmAsync($"volume restore {to}/c1 {to}/c2 --alias back");
        Assert.InRange(await pool.WritesInAsync("back"), writes, pool.Guest.Writes + 1);
    }

    static async Task<string> TopAsync(LivePool pool) => (await pool.Guest.AskAsync("query-block")).EnumerateArray()
        .Select(device => device.TryGetProperty("inserted", out var inserted) ? inserted.GetProperty("node-name").GetString() : null)
        .First(name => name?.StartsWith("disk-", StringComparison.Ordinal) == true)!;
}

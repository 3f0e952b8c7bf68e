using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Live;

[Trait("suite", "guests")]
public sealed class LiveCompactTests
{
    [Fact(Explicit = true)]
    public async Task Discarded_space_returns_to_the_pool_while_the_guest_writes_and_snapshots_stay()
    {
        await using var pool = await LivePool.StartAsync("block", 1, "db", "raw");
        await pool.RefusedAsync("volume compact raw", "only thin");
        await pool.Guest.StartAsync(pool.Host);
        await pool.RunAsync(new GuestWork.Snapshot("kept"));
        await pool.SpmAsync("volume resize db 640M");
        foreach (var command in (string[])["write -q -P 7 128M 512M", "discard -q 128M 512M"])
        {
            await pool.Guest.AskAsync("human-monitor-command", new { CommandLine = $"qemu-io -d disk0/virtio-backend \"{command}\"" });
        }
        var before = await pool.SpmAsync<VolumeReply>("volume info db");

        var after = await pool.SpmAsync<VolumeReply>("volume compact db");
        Assert.InRange(after.AllocatedBytes, 1, before.AllocatedBytes / 2);
        Assert.Equal(("db", before.Parent), (after.Alias, after.Parent));

        // Without its label, the snapshot could be a user's. With it, this is what an interrupted command leaves behind.
        await pool.RunAsync(new GuestWork.Snapshot("spm-compact"));
        await pool.RefusedAsync("volume compact db", "not marked as temporary");
        await pool.Host.Client.AskAsync(new VolumeChange.Set { Volume = "db@spm-compact", Temporary = true });
        await pool.SpmAsync("volume compact db");
        Assert.Equal(["kept"], (await pool.SnapshotsAsync()).Select(snapshot => snapshot.Name));
        await pool.VerifyAsync();
    }

    [Theory]
    [InlineData("block", false, Explicit = true)]
    [InlineData("file", true)]
    public Task A_stopped_disk_is_compacted_and_the_storage_below_shrinks(string kind, bool hasSnapshot) =>
        CompactStoppedAsync(kind, hasSnapshot, quarters: 1);

    [Fact(Explicit = true)]
    public Task Ten_discarded_gibibytes_return_to_a_sparse_LUN() => CompactStoppedAsync("block", hasSnapshot: true, quarters: 40);

    /// <param name="quarters">Of a gibibyte, that the guest writes and discards.</param>
    static async Task CompactStoppedAsync(string kind, bool hasSnapshot, int quarters)
    {
        await using var pool = await LivePool.StartAsync(kind, 1, "db");
        await pool.SpmAsync($"domain set --discard {(kind == "block" ? "on" : "off")}");
        await pool.SpmAsync($"volume resize db {256 * (quarters + 1)}M");
        await pool.Guest.StartAsync(pool.Host);
        await (hasSnapshot ? pool.RunAsync(new GuestWork.Snapshot("kept")) : Task.CompletedTask);
        await EachQuarterAsync("write -q -P 7");
        var (stored, before) = (await StoredBytesAsync(), await pool.SpmAsync<VolumeReply>("volume info db"));
        await EachQuarterAsync("discard -q");
        await pool.Guest.QuitAsync();
        await pool.RefusedAsync("volume compact db", "deactivate it");
        await pool.Host.Client.DeactivateAsync("db");

        var after = await pool.SpmAsync<VolumeReply>("volume compact db");

        Assert.InRange(after.AllocatedBytes, 1, 128 << 20);
        Assert.Equal(("db", before.Parent), (after.Alias, after.Parent));
        await NodeCluster.WaitAsync("the storage has shrunk", async () => stored - await StoredBytesAsync() > (256L * quarters - 64) << 20);
        await pool.SettledAsync();
        await pool.Host.Client.ActivateAsync("db", readOnly: false);
        await pool.VerifyStoppedAsync();

        async Task EachQuarterAsync(string command)
        {
            for (var at = 1; at <= quarters; at++)
            {
                var line = $"qemu-io -d disk0/virtio-backend \"{command} {256 * at}M 256M\"";
                await pool.Guest.AskAsync("human-monitor-command", new { CommandLine = line });
            }
        }

        async Task<long> StoredBytesAsync() => long.Parse(
            (await pool.Cluster.Children.RunAsync("du", ["-sB1", pool.Cluster.Lun], Hang.Limit, default)).Output.Split('\t')[0], null);
    }
}

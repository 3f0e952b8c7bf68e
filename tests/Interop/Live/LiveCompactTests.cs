using OvirtSpm.Contracts;

namespace OvirtSpm.Interop.Live;

[Trait("suite", "guests")]
public sealed class LiveCompactTests
{
    [Fact]
    public async Task Discarded_space_returns_to_the_pool_while_the_guest_writes_and_snapshots_stay()
    {
        await using var pool = await LivePool.StartAsync("block", 1, "db", "raw");
        await pool.RefusedAsync("volume compact db", "no watched guest is running");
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

        // What an interrupted command leaves behind.
        await pool.RunAsync(new GuestWork.Snapshot("spm-compact"));
        await pool.SpmAsync("volume compact db");
        Assert.Equal(["kept"], (await pool.SnapshotsAsync()).Select(snapshot => snapshot.Name));
        await pool.VerifyAsync();
    }
}

using OvirtSpm.Contracts;

namespace OvirtSpm.EndToEnd.Live;

/// <summary>R51: snapshots return their unused space while a guest on another host than the SPM's keeps writing.</summary>
[Trait("suite", "guests")]
public sealed class SnapshotReductionTests
{
    const long ExtentBytes = 128L << 20;

    [Fact(Explicit = true)]
    public async Task R51_a_snapshot_is_reduced_when_it_is_taken_on_request_and_after_a_merge_into_it()
    {
        await using var pool = await LivePool.StartAsync("block", 2, "db");
        await pool.Guest.StartAsync(pool.Host);
        await pool.Host.Client.AskAsync(new ExtendVolumeRequest(248 << 20, null, null, null) { Volume = "db" });
        async Task<long> AllocatedAsync(string volume) => (await pool.Host.Client.AskAsync(new GetVolumeRequest(volume))).AllocatedBytes;
        var before = await AllocatedAsync("db");

        await pool.RunAsync(new GuestWork.Snapshot("a"));
        var reduced = await AllocatedAsync("db@a");
        Assert.InRange(reduced, 1, ExtentBytes);
        Assert.InRange(await AllocatedAsync("db"), before - reduced, before);

        // Version 1.1.0 left its snapshots this large.
        await pool.SpmAsync("volume extend db@a 248M");
        await pool.SpmAsync("volume reduce db@a");
        Assert.Equal(reduced, await AllocatedAsync("db@a"));
        await pool.SpmAsync("volume extend db@a 248M");
        await pool.SpmAsync("disk compact db");
        Assert.InRange(await AllocatedAsync("db@a"), 1, reduced);

        await pool.Guest.FillAsync();
        await pool.RunAsync(new GuestWork.Snapshot("b"));
        await pool.RunAsync(new GuestWork.Merge("a"));
        var merged = await AllocatedAsync("db@b");
        await pool.SpmAsync("volume reduce db@b");
        Assert.Equal(merged, await AllocatedAsync("db@b"));
        await pool.VerifyAsync();
    }
}

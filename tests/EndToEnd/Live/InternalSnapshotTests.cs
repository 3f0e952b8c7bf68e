using System.Text.Json;
using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Live;

/// <summary>R63: the internal snapshots that a running guest's QEMU has taken.</summary>
[Trait("suite", "guests")]
public sealed class InternalSnapshotTests
{
    const string Drop = "--drop-internal-snapshots";

    [Theory]
    [InlineData("block")]
    [InlineData("file", Explicit = true)]
    public async Task R63_live_operations_keep_internal_snapshots_or_need_a_confirmation(string kind)
    {
        await using var pool = await LivePool.StartAsync(kind, 1, "db");
        await pool.Guest.StartAsync(pool.Host);
        await TakeAsync(pool, "lower");
        await RefusedAsync(pool, "disk compact db", "'lower'");
        await pool.SpmAsync("disk clone db copy");
        await pool.SpmAsync("volume delete copy");
        await pool.SpmAsync("disk resize db 256M");

        await pool.SpmAsync("disk snapshot db first");
        await RefusedAsync(pool, "snapshot delete db first --pull", "without --pull keeps them");
        await TakeAsync(pool, "upper");
        await RefusedAsync(pool, $"snapshot delete db first --pull {Drop}", "would corrupt the internal snapshots 'upper'");
        Assert.Equal("INTERNAL_SNAPSHOTS", (await pool.UntilAsync(await pool.BeginAsync(new GuestWork.Merge()))).Reason);
        await pool.SpmAsync("disk snapshot db second");
        await RefusedAsync(pool, "volume collapse db", "'upper'");
        await pool.SpmAsync(LivePool.LastCommandIn(await RefusedAsync(pool, "snapshot delete db first", "'upper'")));
        await pool.SpmAsync("snapshot delete db second");
        Assert.Equal(["lower"], await NamesAsync(pool));

        await pool.SpmAsync($"disk compact db {Drop}");
        Assert.Empty(await NamesAsync(pool));
        await pool.VerifyAsync();
    }

    [Fact(Explicit = true)]
    public async Task A_confirmed_merge_resumes_after_its_guest_has_crashed()
    {
        await using var pool = await LivePool.StartAsync("file", 1, "db");
        await pool.Guest.StartAsync(pool.Host);
        await pool.SpmAsync("disk snapshot db first");
        await pool.Guest.IoAsync("write -q -P 0 100M 8M");
        await TakeAsync(pool, "upper");
        var merge = await pool.BeginSlowlyAsync(new GuestWork.Merge("first", BytesPerSecond: 1 << 16, DropInternalSnapshots: true));

        await pool.Guest.KillAsync();
        await pool.UntilAsync(merge);
        await pool.Guest.StartAsync(pool.Host);

        await pool.SettledAsync();
        Assert.Empty(await pool.SnapshotsAsync());
        await pool.VerifyAsync();
    }

    [Fact(Explicit = true)]
    public async Task An_interrupted_compaction_does_not_pull_into_a_volume_with_internal_snapshots()
    {
        await using var pool = await LivePool.StartAsync("file", 1, "db");
        await pool.Guest.StartAsync(pool.Host);
        await pool.RunAsync(new GuestWork.Snapshot("spm-compact"));
        await pool.Host.Client.AskAsync(new VolumeChange.Set { Volume = "db@spm-compact", Temporary = true });
        await TakeAsync(pool, "later");

        await RefusedAsync(pool, "volume compact db", "'later'");
        await pool.SpmAsync($"volume compact db {Drop}");

        Assert.Empty(await NamesAsync(pool));
        await pool.VerifyAsync();
    }

    [Fact]
    public async Task A_move_keeps_internal_snapshots_while_the_guest_is_off_and_otherwise_needs_a_confirmation()
    {
        var starting = LivePool.StartAsync("file", 1);
        await using var block = await LivePool.StartAsync("block", 1, "db");
        await using var files = await starting;
        await NodeCluster.WaitAsync("the new pool has a CA", async () =>
            await block.Host.Client.AskAsync(new AuthorityRequest()) is not null);
        await block.Guest.StartAsync(block.Host);
        await TakeAsync(block, "saved");
        var move = $"volume move db --to-url {files.Host.Url}";
        await RefusedAsync(block, move, "'saved'");
        Assert.Empty(await files.Host.Client.AskAsync(new ListVolumesRequest()));

        await block.Guest.QuitAsync();
        await block.Host.Client.DeactivateAsync("db");
        await RefusedAsync(block, "disk compact db", "'saved'");
        await block.SpmAsync("volume reduce db");
        await block.SpmAsync(move);
        await RefusedAsync(files, "disk compact db", "'saved'");
        await files.SpmAsync($"volume move db --to-url {block.Host.Url}");
        await block.Guest.StartAsync(block.Host);
        Assert.Equal(["saved"], await NamesAsync(block));

        await block.SpmAsync($"{move} {Drop}");
        await block.Guest.WritesOnAsync();
        Assert.Empty(await NamesAsync(block));
    }

    /// <returns>The message. The volumes are as they were.</returns>
    static async Task<string> RefusedAsync(LivePool pool, string line, string words)
    {
        var before = await VolumesAsync(pool);
        var ended = await pool.Cluster.SpmAsync([.. line.Split(' '), "--url", pool.Host.Url]);
        Assert.True(ended.ExitCode == 1 && ended.Errors.Contains(words, StringComparison.Ordinal), $"spm {line}: {ended}");
        Assert.Equal(before, await VolumesAsync(pool));
        return ended.Errors;
    }

    static async Task<List<string>> VolumesAsync(LivePool pool) =>
        [.. (await pool.Host.Client.AskAsync(new ListVolumesRequest())).Select(one => $"{one.Volume} {one.Alias} {one.State}").Order()];

    static async Task TakeAsync(LivePool pool, string name) => await pool.Guest.AskAsync(
        "blockdev-snapshot-internal-sync", new { Device = (await TopAsync(pool)).GetProperty("node-name").GetString(), Name = name });

    static async Task<List<string?>> NamesAsync(LivePool pool) =>
        (await TopAsync(pool)).GetProperty("image").TryGetProperty("snapshots", out var snapshots)
            ? [.. snapshots.EnumerateArray().Select(snapshot => snapshot.GetProperty("name").GetString())] : [];

    static async Task<JsonElement> TopAsync(LivePool pool) => (await pool.Guest.AskAsync("query-block")).EnumerateArray()
        .Select(device => device.GetProperty("inserted")).Single(image => image.GetProperty("drv").GetString() == "qcow2");
}

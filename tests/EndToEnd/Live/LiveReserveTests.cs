using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Demo;
using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Live;

/// <summary>R46: maintenance in a pool that is nearly full.</summary>
[Trait("suite", "guests")]
public sealed class LiveReserveTests
{
    const string Reserved = "reserved for running guests";

    [Theory(Explicit = true)]
    [InlineData(0, Explicit = true)]
    [InlineData(200)]
    public async Task Maintenance_that_does_not_fit_is_refused_before_it_changes_anything(int reserveMib)
    {
        await using var pool = await LivePool.StartAsync("block", 1, "db");
        await pool.Guest.StartAsync(pool.Host);
        await pool.RunAsync(new GuestWork.Snapshot("kept"));
        await pool.Guest.FillAsync();
        await pool.SpmAsync("volume extend db 248M");
        await NodeCluster.FillPoolAsync(pool.Host, leftBytes: 200 << 20);
        await pool.Host.Client.AskAsync(new SpaceRequest(ReserveMib: reserveMib));

        await pool.RefusedAsync("volume compact db", "200 MiB are free. Delete volumes or enlarge the pool");
        await pool.RefusedAsync("snapshot delete db kept", Reserved);
        await pool.RefusedAsync(new GuestWork.Backup("c1"), Reserved);
        await pool.RefusedAsync("domain trim", Reserved);
        await pool.Guest.QuitAsync();
        await pool.Host.Client.DeactivateAsync("db");
        await pool.RefusedAsync("volume compact db", Reserved);
        await pool.RefusedAsync("snapshot delete db kept", Reserved);

        Assert.Equal(200, await FreeMibAsync(pool));
        Assert.Equal([("kept", "ready")], (await pool.SnapshotsAsync()).Select(snapshot => (snapshot.Name, snapshot.State)));
        await pool.SpmAsync("domain set --reserve 1M");
        await pool.SpmAsync("volume compact db");
    }

    [Theory(Explicit = true)]
    [InlineData("block")]
    [InlineData("file", Explicit = true)]
    public async Task A_compaction_pauses_at_the_reserve_and_can_be_undone_or_continued(string kind)
    {
        using var small = kind == "file" ? await SmallFileSystem.MountAsync(1L << 30) : null;
        await using var pool = await StartAsync(small);
        await pool.Guest.StartAsync(pool.Host);
        await pool.Guest.IoAsync("write -q -P 7 80M 136M");

        var (compacting, task) = await PauseAsync();
        await pool.Host.Client.CancelTaskAsync(task.Task);
        await pool.SpmAsync(LivePool.LastCommandIn((await compacting).Errors));
        Assert.Empty(await pool.SnapshotsAsync());

        await pool.SpmAsync("domain set --reserve 0");
        (compacting, _) = await PauseAsync();
        await pool.SpmAsync("domain set --reserve 0");
        Assert.Equal(0, (await compacting).ExitCode);
        await pool.Guest.FillAsync();
        await pool.VerifyAsync();

        async Task<(Task<Tools.Demo.ToolOutcome>, TaskReply)> PauseAsync()
        {
            var command = pool.Cluster.SpmAsync("volume", "compact", "db", "--speed", "1M", "--url", pool.Host.Url);
            await pool.JobStartsAsync();
            var reserve = await FreeMibAsync(pool) - 48;
            await pool.SpmAsync($"domain set --reserve {reserve}M");
            await pool.SetJobSpeedAsync(32 << 20);
            var pull = (await pool.Host.Client.GuestTasksAsync()).Single(one => !one.HasEnded);
            Assert.Contains(Reserved, (await pool.UntilAsync(pull, one => one.Guest!.Waits is not null)).Guest!.Waits);
            await pool.Guest.WritesOnAsync();
            Assert.InRange(await FreeMibAsync(pool), reserve, reserve + 32);
            return (command, pull);
        }
    }

    [Fact]
    public async Task A_merge_into_the_holes_of_a_raw_file_is_refused_if_it_does_not_fit()
    {
        using var small = await SmallFileSystem.MountAsync(1L << 30);
        await using var pool = await StartAsync(small, "raw");
        await pool.Guest.StartAsync(pool.Host);
        await pool.Guest.IoAsync("write -q -P 7 80M 72M");
        await pool.RunAsync(new GuestWork.Snapshot("kept"));
        await pool.Guest.IoAsync("write -q -P 7 152M 64M");
        await pool.SpmAsync($"domain set --reserve {await FreeMibAsync(pool) - 40}M");

        await pool.RefusedAsync("snapshot delete db kept", "are needed");

        Assert.Equal([("kept", "ready")], (await pool.SnapshotsAsync()).Select(snapshot => (snapshot.Name, snapshot.State)));
    }

    [Fact]
    public async Task A_backup_is_aborted_at_the_reserve_and_its_guest_is_not_paused()
    {
        await using var pool = await LivePool.StartAsync("block", 1, "db");
        await pool.Guest.StartAsync(pool.Host);
        await pool.Guest.IoAsync("write -q -P 7 80M 136M");
        var backup = await pool.UntilAsync(await pool.BeginAsync(new GuestWork.Backup("c1")), task => task.Guest!.Exports is not null);
        await pool.SpmAsync($"domain set --reserve {await FreeMibAsync(pool) - 40}M");

        await pool.Guest.FillAsync();

        Assert.Contains(Reserved, (await pool.UntilAsync(backup)).Error);
        Assert.DoesNotContain("is paused", await pool.SpmAsync("events"));
        await pool.VerifyAsync();
    }

    [Theory(Explicit = true)]
    [InlineData("block")]
    [InlineData("file", Explicit = true)]
    public async Task A_move_leaves_the_reserve_of_its_target(string kind)
    {
        using var small = kind == "file" ? await SmallFileSystem.MountAsync(1L << 30) : null;
        await using var target = await StartAsync(small);
        await using var pool = await LivePool.StartAsync("block", 1, "db");
        await pool.Guest.StartAsync(pool.Host);
        await pool.Guest.IoAsync("write -q -P 7 80M 136M");
        var move = await pool.BeginSlowlyAsync(new GuestWork.Move(target.Host.Url, BytesPerSecond: 4 << 20));
        var reserve = await FreeMibAsync(target) - (kind == "file" ? 64 : 0);
        await target.SpmAsync($"domain set --reserve {reserve}M");
        await pool.SetJobSpeedAsync(kind == "file" ? 16 << 20 : 0);

        Assert.Contains("out of space", (await pool.UntilAsync(move, task => task.Guest!.Waits is not null)).Guest!.Waits);
        Assert.True(await FreeMibAsync(target) >= reserve);

        await pool.UntilAsync(await pool.Host.Client.CancelTaskAsync(move.Task));
        await target.SpmAsync($"domain set --reserve {await FreeMibAsync(target) - 132}M");
        await pool.RefusedAsync($"volume move db --to-url {target.Host.Url}", Reserved);
        await pool.Guest.QuitAsync();
        await pool.Host.Client.DeactivateAsync("db");
        await pool.RefusedAsync($"volume move db --to-url {target.Host.Url}", Reserved);
    }

    [Fact]
    public async Task A_guest_that_is_paused_in_a_full_pool_has_a_warning_until_space_is_freed()
    {
        await using var pool = await LivePool.StartAsync("block", 1, "db");
        await FillAsync(pool, leftMib: 0);
        await pool.Guest.StartAsync(pool.Host);
        await pool.Guest.IoAsync("write -q -P 0 80M 112M");
        for (var at = 192; at < 208; at++)
        {
            await pool.Guest.IoAsync($"write -q -P 0 {at}M 1M");
        }

        Assert.Contains("is out of space", await pool.WarningAsync("guest 'vm' is paused"));

        await pool.SpmAsync("volume delete filler");
        await pool.Guest.WritesOnAsync();
        Assert.DoesNotContain("guest 'vm' is paused", await pool.SpmAsync("status"));
        await NodeCluster.WaitAsync("the pause is logged", async () => (await pool.SpmAsync("events")).Contains("is paused"));
    }

    /// <param name="directory">Null for a LUN.</param>
    static async Task<LivePool> StartAsync(SmallFileSystem? directory, string format = "cow")
    {
        if (directory is null)
        {
            return await LivePool.StartAsync("block", 1, "db");
        }
        DemoTools.Need("qemu-system-x86_64");
        var cluster = await NodeCluster.InDirectoryAsync(directory.Path, ioTimeout: 2);
        var pool = new LivePool(cluster, [await NodeCluster.LeaderAsync([await cluster.StartAsync(1)])], new LiveMachine(cluster, "db"));
        await pool.SpmAsync($"volume create --alias db --size 224M --format {format}");
        return pool;
    }

    static async Task FillAsync(LivePool pool, int leftMib) =>
        await pool.SpmAsync($"volume create --alias filler --format raw --no-zero --size {await FreeMibAsync(pool) - leftMib}M");

    static async Task<long> FreeMibAsync(LivePool pool) => (await pool.Host.Client.AskAsync(new GetDomainRequest())).FreeBytes >> 20;
}

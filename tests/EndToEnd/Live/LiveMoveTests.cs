using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Live;

/// <summary>Guests that go to another host, and disks that go to another pool.</summary>
[Trait("suite", "guests")]
public sealed class LiveMoveTests
{
    [Theory]
    [InlineData("block", Explicit = true)]
    [InlineData("file")]
    public async Task A_guest_migrates_there_and_back_and_only_one_host_writes(string kind)
    {
        await using var pool = await LivePool.StartAsync(kind, 2, "db");
        var guest = pool.Guest;
        await guest.StartAsync(pool.Host);
        await pool.RunAsync(new GuestWork.Snapshot("s1"));
        await pool.BackUpAsync(new GuestWork.Backup("c1"));
        var first = guest.Process;

        // Another machine: its QEMU ends, and the guest runs on where it is.
        var wrong = await guest.BootAsync([await pool.Nodes[0].Client.PrepareMigrationAsync("db")], "-incoming", "defer", "-m", "64");
        await pool.RefusedAsync($"guest migrate --qmp {wrong} --via {LivePool.FreeAddress()}", "stays on the source host");
        Assert.Empty(await pool.Nodes[0].Client.GuestsAsync());
        Assert.Empty((await pool.Nodes[0].Client.StatusAsync()).Active);

        var qmp = await guest.BootAsync(await pool.SpmAsync<ActivateVolumeReply[]>("guest migrate-prepare db"), "-incoming", "defer");
        var migrated = await pool.SpmAsync<TaskReply>($"guest migrate --qmp {qmp} --via {LivePool.FreeAddress()}");
        NodeCluster.Report($"figure: {kind}: the guest ran {migrated.Guest!.PauseMilliseconds} ms after its memory had arrived");
        await guest.WritesOnAsync();
        await first.WaitForExitAsync(default).WaitAsync(Hang.Limit);
        // It would have waited for its disk before it said so, and the guest with it.
        Assert.DoesNotContain("Failed to flush", await File.ReadAllTextAsync(pool.Cluster.Run.Log("qemu")));
        Assert.Empty((await pool.Host.Client.StatusAsync()).Active);

        // By another program, into a QEMU that runs at once.
        var (second, via) = (guest.Process, LivePool.FreeAddress());
        qmp = await guest.BootAsync([await pool.Host.Client.PrepareMigrationAsync("db")], "-incoming", via);
        await pool.Host.Client.WatchGuestAsync(new WatchGuestRequest(qmp, "back"));
        var settling = await pool.BeginAsync(new GuestWork.Migrate { Guest = "back" });
        // The volume grows behind what the other host has read.
        await guest.FillAsync(livesAgo: 1);
        await guest.AskAsync("migrate", new { Uri = via }, livesAgo: 1);
        Assert.Equal("done", (await pool.UntilAsync(settling)).State);
        Assert.Empty((await pool.Nodes[0].Client.StatusAsync()).Active);
        second.Kill();

        await pool.BackUpAsync(new GuestWork.Backup("c2", Since: "c1"));
        await pool.RunAsync(new GuestWork.Merge("s1"));
        await pool.VerifyAsync();
    }

    /// QEMU 10 leaves the images of such a guest inactive unless it is told otherwise: <c>tests/debian13.sh</c>.
    [Fact(Explicit = true)]
    public async Task A_guest_that_arrives_paused_has_its_file_locked_and_its_checkpoints()
    {
        await using var pool = await LivePool.StartAsync("file", 2, "db");
        await pool.Guest.StartAsync(pool.Host);
        await pool.BackUpAsync(new GuestWork.Backup("c1"));
        await pool.Guest.AskAsync("stop");

        var prepared = await pool.Nodes[0].Client.PrepareMigrationAsync("db");
        var qmp = await pool.Guest.BootAsync([prepared], "-incoming", "defer");
        await pool.SpmAsync($"guest migrate --qmp {qmp} --via {LivePool.FreeAddress()}");

        Assert.Equal("paused", (await pool.Guest.AskAsync("query-status")).GetProperty("status").GetString());
        var other = await pool.Cluster.Children.RunAsync("qemu-img", ["info", prepared.Socket], Hang.Limit, default);
        Assert.Contains("lock", other.Errors, StringComparison.Ordinal);
        await pool.SpmAsync($"volume backup db --to {pool.Cluster.Run.At("backups")} --since c1");
    }

    [Fact]
    public async Task A_disk_moves_from_a_LUN_to_files_and_back_and_is_in_one_of_them_whenever_QEMU_dies()
    {
        var starting = LivePool.StartAsync("file", 1);
        await using var block = await LivePool.StartAsync("block", 1, "db");
        await using var files = await starting;
        await block.Guest.StartAsync(block.Host);

        await block.RunAsync(new GuestWork.Snapshot("s1"));
        var frozen = await block.WritesInAsync("db@s1");
        var dying = block.Guest.Relay.At("human-monitor-command", isRun: true, block.Guest.KillAsync);
        await block.RefusedAsync(new GuestWork.Move(files.Host.Url), "rolled back");
        await dying;
        Assert.Empty(await files.Host.Client.AskAsync(new ListVolumesRequest()));

        await block.Guest.StartAsync(block.Host);
        await block.BackUpAsync(new GuestWork.Backup("c1"));
        await block.SpmAsync("disk protect db");
        await block.SpmAsync($"volume move db --to-url {files.Host.Url}");
        await files.RefusedAsync("volume delete db", "it is protected");
        await block.Guest.FillAsync();
        Assert.Empty(await block.Host.Client.AskAsync(new ListVolumesRequest()));
        await files.BackUpAsync(new GuestWork.Backup("c2", Since: "c1") { Guest = "vm" });

        dying = block.Guest.Relay.At("job-finalize", isRun: true, async () =>
        {
            await block.Guest.WritesOnAsync();
            await block.Guest.KillAsync();
        });
        await files.RunAsync(new GuestWork.Move(block.Host.Url) { Disks = ["db"] });
        await dying;
        Assert.Empty(await files.Host.Client.AskAsync(new ListVolumesRequest()));
        await block.Guest.StartAsync(block.Host);
        Assert.Equal(frozen, await block.WritesInAsync("db@s1"));
        await block.VerifyAsync();
    }

    [Fact(Explicit = true)]
    public async Task A_move_names_the_snapshot_that_stays_for_its_reader()
    {
        var starting = LivePool.StartAsync("file", 1);
        await using var block = await LivePool.StartAsync("block", 1, "db");
        await using var files = await starting;
        await NodeCluster.WaitAsync("the new pool has a CA", async () =>
            await block.Host.Client.AskAsync(new AuthorityRequest()) is not null);
        await block.SpmAsync("snapshot create db s1");
        await block.Host.Client.ActivateAsync("db@s1", readOnly: true);
        await block.Guest.StartAsync(block.Host);

        var moved = await block.RunAsync(new GuestWork.Move(files.Host.Url));

        Assert.Contains("'db@s1' was copied, and also stays", moved.Guest!.Remark, StringComparison.Ordinal);
        await block.Host.Client.DeactivateAsync("db@s1");
        await block.SpmAsync("volume delete db@s1");
        Assert.Equal(0, await files.WritesInAsync("db@s1"));
    }

    [Fact(Explicit = true)]
    public async Task A_raw_disk_stays_raw_between_directories_and_the_command_says_when_a_LUN_makes_it_thin()
    {
        var (startingFiles, startingBlock) = (LivePool.StartAsync("file", 1), LivePool.StartAsync("block", 1));
        await using var first = await LivePool.StartAsync("file", 1, "raw");
        await using var second = await startingFiles;
        await using var block = await startingBlock;
        await first.SpmAsync("disk resize raw 81M");
        await first.Guest.StartAsync(first.Host);

        Assert.Equal("raw", (await first.RunAsync(new GuestWork.Move(second.Host.Url))).Result!.Format);
        var moved = await second.RunAsync(new GuestWork.Move(block.Host.Url) { Disks = ["raw"] });

        Assert.Equal(("cow", 81 << 20), (moved.Result!.Format, moved.Result.VirtualSizeBytes));
        Assert.Contains("has become thin", moved.Guest!.Remark, StringComparison.Ordinal);
    }
}

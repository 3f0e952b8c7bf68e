using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Live;

/// <summary>kill -9 at either end of a migration or a move.</summary>
[Trait("suite", "guests")]
public sealed class LiveMoveCrashTests
{
    const int Rounds = 16;

    [Theory(Explicit = true)]
    [InlineData("block")]
    [InlineData("file")]
    public async Task Whatever_is_killed_in_a_migration_one_host_has_the_disk_with_every_write(string kind)
    {
        await using var pool = await LivePool.StartAsync(kind, 2, "db");
        var (guest, random) = (pool.Guest, new Random(3));
        await guest.StartAsync(pool.Host);
        await pool.RunAsync(new GuestWork.Snapshot("a"));
        for (var round = 0; round < Rounds; round++)
        {
            var (former, victim) = (guest.Process, round % 4);
            await pool.BackUpAsync(new GuestWork.Backup($"c{round}"));
            await BeginMigrationAsync(pool);
            await Task.Delay(random.Next(900));
            if (victim < 2)
            {
                await pool.Nodes[victim].KillAsync();
                await pool.RestartAsync(victim);
            }
            else if (victim == 2)
            {
                former.Kill();
                guest.Relay.Dispose();
            }
            else
            {
                guest.Process.Kill();
            }
            await CalmAsync(pool.Nodes);
            var writer = (await pool.Host.Client.AskAsync(new ListSnapshotsRequest("db"))).Host;
            var hasLeft = writer != pool.Host.HostId;
            TestContext.Current.TestOutputHelper?.WriteLine($"{round}: victim {victim}, left: {hasLeft}");
            // Only the death of the QEMU that has the disk ends the guest.
            if (victim != (hasLeft ? 3 : 2))
            {
                await guest.WritesOnAsync();
            }
            if (hasLeft)
            {
                Array.Reverse(pool.Nodes);
            }
            former.Kill();
            await former.WaitForExitAsync(default);
            await EndGuestAsync(guest, pool.Nodes);
            if ((await pool.Nodes[0].Client.StatusAsync()).Active is { Count: > 0 } prepared)
            {
                // Only where the migration never began.
                Assert.True(!hasLeft && prepared.All(layer => layer.ReadOnly), string.Join('\n', prepared));
                await pool.Nodes[0].Client.DeactivateAsync("db");
            }
            await guest.StartAsync(pool.Host);
        }
        await pool.VerifyAsync();
    }

    [Fact(Explicit = true)]
    public async Task Whatever_is_killed_in_a_move_one_pool_has_the_disk_with_every_write()
    {
        await using var block = await LivePool.StartAsync("block", 1, "db");
        await using var files = await LivePool.StartAsync("file", 1);
        var (guest, random) = (block.Guest, new Random(4));
        LivePool[] pools = [block, files];
        foreach (var line in (string[])["volume rename db base", "volume template base", "volume create db --parent base"])
        {
            await block.SpmAsync(line);
        }
        await guest.StartAsync(block.Host);
        await block.RunAsync(new GuestWork.Snapshot("a"));
        var frozen = await block.WritesInAsync("db@a");
        // The kills are spread over the time of a whole move.
        await block.RunAsync(new GuestWork.Move(files.Host.Url));
        var move = System.Diagnostics.Stopwatch.StartNew();
        await files.RunAsync(new GuestWork.Move(block.Host.Url) { Disks = ["db"] });
        move.Stop();
        for (var round = 0; round < Rounds; round++)
        {
            var victim = round % 3;
            await pools[0].BeginAsync(new GuestWork.Move(pools[1].Host.Url) { Disks = ["db"] });
            await Task.Delay(1.5 * random.NextDouble() * move.Elapsed);
            await (victim < 2 ? pools[victim].Host.KillAsync() : guest.KillAsync());
            if (victim < 2)
            {
                await pools[victim].RestartAsync(0, keepsPort: true);
            }
            await CalmAsync(block.Host, files.Host);
            if (victim < 2)
            {
                await guest.WritesOnAsync();
            }
            var volumes = await Task.WhenAll(pools.Select(async pool =>
                (await pool.Host.Client.AskAsync(new ListVolumesRequest())).Where(volume => volume.Role != "template").ToList()));
            TestContext.Current.TestOutputHelper?.WriteLine($"{round}: victim {victim}, moved: {volumes[0] is []}");
            Assert.Equal(["db", "db@a"], Assert.Single(volumes, some => some is not []).Select(volume => volume.Alias).Order());
            if (volumes[0] is [])
            {
                Array.Reverse(pools);
            }
            await EndGuestAsync(guest, block.Host, files.Host);
            await guest.StartAsync(pools[0].Host);
        }
        if (pools[0] == files)
        {
            await files.RunAsync(new GuestWork.Move(block.Host.Url) { Disks = ["db"] });
        }
        Assert.Equal(frozen, await block.WritesInAsync("db@a"));
        await block.VerifyAsync();
    }

    [Fact]
    public async Task A_guest_stays_when_its_new_QEMU_dies_while_the_former_node_stands_still()
    {
        // On files the former QEMU needs no node to send the guest.
        await using var pool = await LivePool.StartAsync("file", 2, "db");
        var guest = pool.Guest;
        await guest.StartAsync(pool.Host);
        await HoldMigrationAsync(pool);
        pool.Host.Freeze();
        await SendRestAsync(guest);
        await MigrationIsAsync(guest, "completed", livesAgo: 0);
        // Time to do the wrong thing: to ask for the disks.
        await Task.Delay(500);
        guest.Process.Kill();
        await guest.Process.WaitForExitAsync(default);
        pool.Host.Thaw();

        await CalmAsync(pool.Nodes);
        await guest.WritesOnAsync();
        Assert.Empty((await pool.Nodes[0].Client.StatusAsync()).Active);
    }

    /// Here a held write says that the guest has arrived, and not QEMU.
    [Fact(Explicit = true)]
    public async Task A_paused_guest_with_checkpoints_stays_when_its_new_QEMU_dies_while_the_former_node_stands_still()
    {
        await using var pool = await LivePool.StartAsync("block", 2, "db");
        var (guest, target) = (pool.Guest, pool.Nodes[0]);
        await guest.StartAsync(pool.Host);
        await pool.BackUpAsync(new GuestWork.Backup("c1"));
        await guest.AskAsync("stop");
        await HoldMigrationAsync(pool);
        // On a LUN the former QEMU needs its node to send the guest, so the new node stands still until it has.
        target.Freeze();
        await SendRestAsync(guest);
        await MigrationIsAsync(guest, "completed", livesAgo: 1);
        pool.Host.Freeze();
        target.Thaw();
        // QEMU 10 leaves the images of a paused guest inactive, so it writes nothing and still answers.
        await ((await guest.AskAsync("query-version", livesAgo: 1)).GetProperty("qemu").GetProperty("major").GetInt32() >= 10
            ? MigrationIsAsync(guest, "completed", livesAgo: 0)
            : NodeCluster.WaitAsync("the new QEMU writes", async () =>
                (await target.Client.StatusAsync()).Active is [{ HeldWrites: > 0 }]));
        // Time to do the wrong thing: to ask for the disks.
        await Task.Delay(500);
        guest.Process.Kill();
        await guest.Process.WaitForExitAsync(default);
        pool.Host.Thaw();

        await CalmAsync(pool.Nodes);
        await guest.AskAsync("cont", livesAgo: 1);
        await guest.WritesOnAsync();
        Assert.Empty((await target.Client.StatusAsync()).Active);
    }

    /// The QEMU of a paused guest writes its checkpoints as soon as the memory is there.
    [Theory(Explicit = true)]
    [InlineData(true)]
    [InlineData(false, Explicit = true)]
    public async Task A_guest_with_checkpoints_arrives_although_its_new_node_is_killed(bool isPaused)
    {
        await using var pool = await LivePool.StartAsync("block", 2, "db");
        var guest = pool.Guest;
        await guest.StartAsync(pool.Host);
        await pool.BackUpAsync(new GuestWork.Backup("c1"));
        await guest.AskAsync(isPaused ? "stop" : "cont");
        await HoldMigrationAsync(pool);
        await pool.Nodes[0].KillAsync();
        await SendRestAsync(guest);
        await pool.RestartAsync(0);

        await CalmAsync(pool.Nodes);
        Array.Reverse(pool.Nodes);
        Assert.Equal(!isPaused, (await guest.AskAsync("query-status")).GetProperty("running").GetBoolean());
        await guest.AskAsync("cont");
        await pool.BackUpAsync(new GuestWork.Backup("c2", Since: "c1"));
        await pool.VerifyAsync();
    }

    /// <summary>Before the last of the memory is sent.</summary>
    static async Task HoldMigrationAsync(LivePool pool)
    {
        await pool.Guest.AskAsync("migrate-set-capabilities", new { Capabilities = new[] { new { Capability = "pause-before-switchover", State = true } } });
        await BeginMigrationAsync(pool);
        await MigrationIsAsync(pool.Guest, "pre-switchover", livesAgo: 1);
        await NodeCluster.WaitAsync("the new node follows it", async () =>
            await pool.Nodes[0].Client.GuestTasksAsync() is [{ Progress: > 0 }]);
    }

    static async Task SendRestAsync(LiveMachine guest) => await guest.AskAsync("migrate-continue", new { State = "pre-switchover" }, livesAgo: 1);

    static Task MigrationIsAsync(LiveMachine guest, string status, int livesAgo) =>
        NodeCluster.WaitAsync($"the migration is {status}", async () =>
        (await guest.AskAsync("query-migrate", livesAgo: livesAgo)).TryGetProperty("status", out var said) && said.GetString() == status);

    static async Task BeginMigrationAsync(LivePool pool)
    {
        var target = pool.Nodes[0].Client;
        await target.WatchGuestAsync(new WatchGuestRequest(await pool.Guest.BootAsync([await target.PrepareMigrationAsync("db")], "-incoming", "defer"), "coming"));
        await target.BeginAsync(new GuestWork.Migrate(LivePool.FreeAddress()) { Guest = "coming" });
    }

    static Task CalmAsync(params TestNode[] nodes) =>
        Task.WhenAll(nodes.Select(node => NodeCluster.WaitAsync("no task and no mark is left", async () =>
    {
        // Refused until the node has read the notes of its former life.
        await node.Client.AskPeerAsync(new PeerStep.Conclude("none", Moved: false));
        object[] open = [.. (await node.Client.GuestTasksAsync()).Where(task => !task.HasEnded), .. (await node.Client.AskAsync(new ListVolumesRequest())).Where(volume => volume.State != "ready")];
        return open is [] ? true : throw Refusal.Conflict(string.Join('\n', open));
    })));

    static async Task EndGuestAsync(LiveMachine guest, params TestNode[] nodes)
    {
        await guest.KillAsync();
        foreach (var node in nodes)
        {
            foreach (var watched in await node.Client.GuestsAsync())
            {
                await node.Client.ForgetGuestAsync(watched.Name);
            }
        }
    }
}

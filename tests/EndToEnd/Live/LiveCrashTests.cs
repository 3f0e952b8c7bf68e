using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Live;

/// <summary>kill -9 in the middle of work on a guest that writes and verifies all the time.</summary>
[Trait("suite", "guests")]
public sealed class LiveCrashTests
{
    /// <summary>Each leaves the chain that the next one needs. Snapshots are those that the disk has in the end, the newest first.</summary>
    static readonly (GuestWork Work, string Command, bool IsRun, string Snapshots)[] Steps =
    [
        (new GuestWork.Snapshot("a"), "transaction", true, "a"),
        (new GuestWork.Merge("a"), "job-finalize", false, ""),
        (new GuestWork.Snapshot("b"), "transaction", true, "b"),
        (new GuestWork.Snapshot("c"), "transaction", true, "c b"),
        (new GuestWork.Merge("b"), "job-finalize", false, "c"),
        (new GuestWork.Resize(240 << 20), "block_resize", false, "c"),
        (new GuestWork.Merge("c"), "job-complete", false, ""),
        (new GuestWork.Backup("x"), "block-export-add", true, ""),
        (new GuestWork.Snapshot("d"), "transaction", true, "d"),
        (new GuestWork.Merge("d"), "human-monitor-command", false, ""),
        (new GuestWork.Snapshot("e"), "transaction", true, "e"),
        (new GuestWork.Merge("e"), "job-finalize", true, ""),
        (new GuestWork.Snapshot("f"), "transaction", true, "f"),
        (new GuestWork.Merge("f", Pull: true), "blockdev-del", false, ""),
    ];

    [Fact(Explicit = true)]
    public Task QEMU_is_killed_at_each_step_and_the_guest_starts_again_at_once() => KillAsync("block", isNode: false, Steps.Length);

    [Fact]
    public Task The_node_is_killed_while_the_guest_is_frozen_and_after_a_verdict() => KillAsync("block", isNode: true, 2);

    [Theory(Explicit = true)]
    [InlineData("block", true)]
    [InlineData("file", true)]
    public Task Node_or_QEMU_is_killed_at_each_step(string kind, bool isNode) => KillAsync(kind, isNode, Steps.Length);

    [Theory(Explicit = true)]
    [InlineData("block")]
    [InlineData("file")]
    public async Task The_verdict_of_a_dead_host_counts_on_another_one(string kind)
    {
        await using var pool = await LivePool.StartAsync(kind, 2, "db");
        await pool.Guest.StartAsync(pool.Host);
        await pool.RunAsync(new GuestWork.Snapshot("a"));
        var dead = pool.Host;
        await Task.WhenAll(
            pool.Guest.Relay.At("job-finalize", isRun: true, async () =>
            {
                await pool.Guest.WritesOnAsync();
                await dead.KillAsync();
                await pool.Guest.KillAsync();
            }),
            pool.BeginAsync(new GuestWork.Merge("a")));

        pool.Nodes[1] = pool.Nodes[0];
        await NodeCluster.WaitAsync("the host counts as dead", async () =>
            (await pool.Host.Client.HostsAsync()).Any(host => host.State == "dead"));
        await pool.Host.Client.ConfirmDeadAsync($"{dead.HostId}", new ConfirmDeadRequest($"host{dead.HostId}"));
        Directory.Delete(pool.Cluster.StateOf(dead.HostId), recursive: true);
        await pool.Guest.StartAsync(pool.Host);
        Assert.Empty(await pool.SnapshotsAsync());
        await pool.VerifyAsync();
    }

    [Theory(Explicit = true)]
    [InlineData("block", true)]
    [InlineData("file", false)]
    public async Task A_snapshot_of_two_disks_stays_atomic_when_node_or_QEMU_is_killed(string kind, bool isNode)
    {
        await using var pool = await LivePool.StartAsync(kind, 1, "db", "log");
        await pool.Guest.StartAsync(pool.Host);
        foreach (var isRun in new[] { false, true })
        {
            var begun = new TaskCompletionSource();
            var killed = pool.Guest.Relay.At("transaction", isRun, async () =>
            {
                await begun.Task;
                await (isNode ? pool.Host.KillAsync() : pool.Guest.KillAsync());
            });
            await pool.BeginAsync(new GuestWork.Snapshot($"{isRun}") { Guest = "vm" });
            begun.SetResult();
            await killed;
            await (isNode ? pool.RestartAsync(0) : pool.Guest.StartAsync(pool.Host));
            await pool.SettledAsync();
            var (db, log) = (await pool.SnapshotsAsync("db"), await pool.SnapshotsAsync("log"));
            Assert.Equal(db.Select(snapshot => snapshot.Name), log.Select(snapshot => snapshot.Name));
        }
        Assert.NotEmpty(await pool.SnapshotsAsync());
        await pool.VerifyAsync();
    }

    static async Task KillAsync(string kind, bool isNode, int steps)
    {
        await using var pool = await LivePool.StartAsync(kind, 1, "db");
        using var agent = new AgentDouble(pool.Cluster.Run.At("agent"));
        await pool.Guest.StartAsync(pool.Host, isNode ? agent.Path : null);
        foreach (var (work, command, isRun, snapshots) in Steps.Take(steps))
        {
            TestContext.Current.TestOutputHelper?.WriteLine($"{command} of {work}");
            var begun = new TaskCompletionSource();
            var killed = pool.Guest.Relay.At(command, isRun, async () =>
            {
                // After a switch these writes are only in the new top.
                if (isRun)
                {
                    await pool.Guest.WritesOnAsync(3);
                }
                await begun.Task;
                await (isNode ? pool.Host.KillAsync() : pool.Guest.KillAsync());
            });
            await pool.BeginAsync(work);
            begun.SetResult();
            await killed;
            await (isNode ? pool.RestartAsync(0) : pool.Guest.StartAsync(pool.Host));
            await pool.SettledAsync();
            Assert.Equal((snapshots, false), (string.Join(' ', (await pool.SnapshotsAsync()).Select(snapshot => snapshot.Name)), agent.IsFrozen));
        }
        await pool.VerifyAsync();
    }
}

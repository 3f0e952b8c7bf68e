using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Nodes;
using OvirtSpm.SpmNode.Cli;

namespace OvirtSpm.EndToEnd.Live;

/// <summary>Snapshots, merges and resizes below a guest that writes and verifies all the time.</summary>
[Trait("suite", "guests")]
public sealed class LiveSnapshotTests
{
    [Theory]
    [InlineData("block")]
    [InlineData("file", Explicit = true)]
    public async Task Four_disks_get_one_moment_and_every_kind_of_merge_keeps_every_write(string kind)
    {
        await using var pool = await LivePool.StartAsync(kind, 2, "db", "log", "tmp", "raw");
        using var agent = new AgentDouble(pool.Cluster.Run.At("agent"));
        await pool.Guest.StartAsync(pool.Host, agent.Path);

        var before = pool.Guest.Writes;
        var taken = await pool.SpmAsync<SnapshotTakenReply>($"snapshot create --guest vm --on {pool.Host.HostId} --name s1 --quiesce must");
        var after = pool.Guest.Writes;
        Assert.Equal((true, 1, false), (taken.Guest!.Frozen, agent.Freezes, agent.IsFrozen));
        Assert.InRange(await pool.WritesInAsync(pool.Guest.Disks.Select(disk => disk + "@s1")), before, after);
        Assert.Contains((await pool.Host.Client.GuestsAsync())[0].Disks, disk => disk.Volume == taken.Disk!.Volume);
        Assert.Contains($"host{pool.Host.HostId}", (await Assert.ThrowsAsync<Refusal>(() => pool.Nodes[0].Client.ActivateAsync("db", readOnly: false))).Message);

        foreach (var name in (string[])["s2", "s3", "s4", "s5"])
        {
            await pool.RunAsync(new GuestWork.Snapshot(name));
            await pool.Guest.WritesOnAsync();
        }
        await pool.SpmAsync("volume resize db +48M");
        Assert.Equal(272 << 20, (await pool.Guest.AskAsync("query-block"))[1].GetProperty("inserted").GetProperty("image").GetProperty("virtual-size").GetInt64());

        await pool.Guest.FillAsync();
        await pool.SpmAsync("snapshot delete db s1");
        await pool.RunAsync(new GuestWork.Merge("s3", Pull: true));
        await pool.RunAsync(new GuestWork.Merge("s5"));
        Assert.Equal(["s4", "s2"], (await pool.SnapshotsAsync()).Select(snapshot => snapshot.Name));
        await pool.RunAsync(new GuestWork.Merge("s1", Pull: true) { Disks = ["log"] });
        Assert.Equal("raw", (await pool.RunAsync(new GuestWork.Merge("s1") { Disks = ["raw"] })).Result!.Format);
        Assert.Equal("db", (await pool.SpmAsync<VolumeReply>("volume collapse db")).Alias);
        Assert.Empty(await pool.SnapshotsAsync());
        await pool.VerifyAsync();
    }

    [Fact]
    public async Task What_cannot_be_done_is_refused_with_its_cause_and_the_guest_notices_nothing()
    {
        await using var pool = await LivePool.StartAsync("block", 1, "db");
        var node = pool.Host.Client;
        await node.AskAsync(new VolumeChange.MakeTemplate { Volume = "db" });
        await node.AskAsync(new VolumeChange.Rename("base") { Volume = "db" });
        await node.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 0, "cow", "db", Parent: "base"));
        await pool.SpmAsync("snapshot create db --name empty");
        await pool.Guest.StartAsync(pool.Host);
        var first = await pool.RunAsync(new GuestWork.Snapshot("s1"));

        await pool.RefusedAsync("snapshot create base", "it is a template");
        await pool.RefusedAsync("snapshot revert db s1 --yes", "Shut its guest down");
        await pool.RefusedAsync(new GuestWork.Snapshot("s1"), "already has a snapshot 's1'");
        await pool.RefusedAsync(new GuestWork.Snapshot("a@b"), "without '/' or '@'");
        await pool.RefusedAsync(new GuestWork.Snapshot("s2", "must"), "no guest agent");
        await pool.RefusedAsync(new GuestWork.Snapshot("s2") { Disks = ["db", first.Result!.Volume] }, "specified twice");
        await pool.RefusedAsync(new GuestWork.Snapshot("s2") { Disks = ["db@s1"] }, "it is the parent");
        await pool.RefusedAsync(new GuestWork.Merge("none"), "has no snapshot 'none'");
        await pool.RefusedAsync(new GuestWork.Merge { Disks = ["db@empty"] }, "is a template");
        await pool.RefusedAsync(new GuestWork.Resize(1 << 20), "cannot be shrunk");
        await node.ActivateAsync("db@s1", readOnly: true);
        await pool.RefusedAsync(new GuestWork.Merge("s1"), "would be affected by the merge");
        await node.DeactivateAsync("db@s1");
        await pool.SettledAsync();

        var slow = await pool.UntilAsync(await pool.BeginAsync(new GuestWork.Merge("s1", BytesPerSecond: 1024)), task => task.Progress > 0);
        await pool.RefusedAsync(new GuestWork.Snapshot("s2") { Guest = "vm" }, "busy with a merge");
        Assert.Equal(slow.Task, (await pool.BeginAsync(new GuestWork.Merge("s1"))).Task);
        await pool.SpmAsync($"task cancel {slow.Task}");
        Assert.Equal("cancelled", (await pool.UntilAsync(slow)).State);
        Assert.Equal("half merged", (await pool.SnapshotsAsync())[0].State);
        await Assert.ThrowsAsync<Refusal>(() => node.ActivateAsync("db@s1", readOnly: true));
        await pool.RunAsync(new GuestWork.Merge("s1"));
        Assert.Null((await pool.RunAsync(new GuestWork.Merge(Pull: true) { Disks = ["db@empty"] })).Result!.Parent);
        await pool.VerifyAsync();

        await pool.Guest.StartAsync(pool.Host);
        var top = (await pool.Guest.AskAsync("query-block"))[1].GetProperty("inserted").GetProperty("node-name").GetString();
        await pool.Guest.AskAsync("blockdev-snapshot-sync", new { NodeName = top, SnapshotFile = pool.Cluster.Run.At("foreign"), SnapshotNodeName = "foreign" });
        await pool.RefusedAsync(new GuestWork.Snapshot("s2"), "differs from the pool's");
        await pool.Guest.KillAsync();
        await pool.RefusedAsync(new GuestWork.Snapshot("s2") { Guest = "vm" }, "no QMP response");

        await node.DeactivateAsync("db");
        await pool.RefusedAsync("snapshot revert db empty", "Use --yes");
        await pool.SpmAsync("snapshot revert db empty --yes");
        await pool.SpmAsync("snapshot delete db empty");
        Assert.Equal(0, await pool.WritesInAsync("db"));
        await pool.SettledAsync();
    }

    [Fact]
    public async Task A_merge_waits_in_a_full_pool_while_the_guest_runs_and_a_resized_disk_can_be_filled()
    {
        await using var pool = await LivePool.StartAsync("block", 1, "db");
        var node = pool.Host.Client;
        await node.AskAsync(new VolumeChange.CreateSnapshot("s1") { Volume = "db" });
        await node.AskAsync(new ExtendVolumeRequest(248 << 20, null, null, null) { Volume = "db" });
        await node.AskAsync(new SpaceRequest(ReservePercent: 0, ReserveMib: 0));
        await pool.Guest.StartAsync(pool.Host);
        await pool.Guest.FillAsync();

        var merge = await pool.BeginSlowlyAsync(new GuestWork.Merge("s1", BytesPerSecond: 1 << 20));
        var filler = await NodeCluster.FillPoolAsync(pool.Host);
        await pool.SetJobSpeedAsync(0);
        merge = await pool.UntilAsync(merge, task => task.Guest!.Waits is not null);
        Assert.Contains("out of space", merge.Guest!.Waits);
        await pool.Guest.WritesOnAsync();
        await node.AskAsync(new DeleteVolumeRequest($"{filler}"));
        Assert.Equal("done", (await pool.UntilAsync(merge)).State);

        await pool.RunAsync(new GuestWork.Resize(400 << 20));
        await pool.Guest.FillAsync(fromMebibytes: 264);
        Assert.InRange((await node.AskAsync(new GetVolumeRequest("db"))).AllocatedBytes, 272 << 20, 440 << 20);
        await pool.VerifyAsync();
    }
}

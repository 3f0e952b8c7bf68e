using OvirtSpm.Workflows.Disks;
using OvirtSpm.Workflows.Tests.Backups;
using OvirtSpm.Workflows.WholeGuests;

namespace OvirtSpm.Workflows.Tests.WholeGuests;

public sealed class WholeGuestTests : TwoDomainGuest
{
    [Fact, Trait("sweep", "workflows")]
    public Task H33_an_interrupted_snapshot_is_never_complete_before_all_disks_have_it() => TestCommand.InterruptEverywhereAsync(
        World.Nodes, PrepareAsync,
        context => Guest.Entries is [{ Entry.Disks: not null }] ? Task.CompletedTask : RunAsync(new SnapshotGuestRequest("one"), context),
        async () => Assert.Equal(["one complete vm-0 vm-1"], await SnapshotsAsync()),
        async () => Assert.All(await SnapshotsAsync(), one => Assert.Matches("^one (incomplete.*|complete vm-0 vm-1)$", one)));

    [Fact, Trait("sweep", "workflows")]
    public Task H33_an_interrupted_revert_blocks_the_guest_until_it_is_repeated() => TestCommand.InterruptEverywhereAsync(
        World.Nodes,
        async () =>
        {
            await PrepareAsync();
            await RunAsync(new SnapshotGuestRequest("one"));
            await World.WriteAsync(Guest);
            await RunAsync(new SnapshotGuestRequest("two"));
        },
        context => RunAsync(new RevertGuestRequest("one"), context),
        async () =>
        {
            Assert.Equal(["one complete vm-0 vm-1"], await SnapshotsAsync());
            Assert.Equal((1, null), (Guest.Firmware, Guest.Rollback));
        },
        async () =>
        {
            var depths = (await PoolDisks.ReadAsync(new TestCommand(World.Nodes).Context)).All.Select(disk => disk.Summary.Snapshots.Count);
            Assert.True(Guest.Rollback is not null || depths.All(depth => depth == Guest.Firmware));
        });

    [Fact, Trait("sweep", "workflows")]
    public Task An_interrupted_deletion_of_a_snapshot_is_completed() => TestCommand.InterruptEverywhereAsync(
        World.Nodes,
        async () =>
        {
            await PrepareAsync();
            await RunAsync(new SnapshotGuestRequest("one"));
        },
        context => Guest.Entries is [] ? Task.CompletedTask : RunAsync(new DeleteGuestSnapshotRequest("one"), context),
        async () => Assert.Empty(await SnapshotsAsync()));

    [Fact]
    public async Task A_protected_disk_refuses_a_deletion_and_a_revert_before_any_change()
    {
        await RunAsync(new SnapshotGuestRequest("one"));
        await World.Nodes[1].AskAsync(new VolumeChange.Protect(true) { Volume = "vm-1" });
        var before = (await World.DisksAsync(Guest)).Select(disk => disk.Top.Volume).ToList();

        await AssertRefusedAsync(new DeleteGuestRequest(Disks: true), "it is protected");
        await AssertRefusedAsync(new RevertGuestRequest("one"), "it is protected");

        Assert.Equal(before, (await World.DisksAsync(Guest)).Select(disk => disk.Top.Volume));
        Assert.Null(Guest.Rollback);
    }

    [Theory]
    [InlineData("nightly")]
    [InlineData("nightly-2")]
    public async Task H33_an_entry_goes_once_no_disk_has_its_snapshot(string next)
    {
        await RunAsync(new SnapshotGuestRequest("nightly"));
        await DeleteSnapshotOfDiskAsync(0, "nightly");
        Assert.Equal(["nightly incomplete vm-1"], await SnapshotsAsync());
        await DeleteSnapshotOfDiskAsync(1, "nightly");
        Assert.Empty(await SnapshotsAsync());

        await RunAsync(new SnapshotGuestRequest(next));

        Assert.Equal([next], Guest.Entries.Select(one => one.Entry.Name));
        Assert.Equal([$"{next} complete vm-0 vm-1"], await SnapshotsAsync());
    }

    [Fact]
    public async Task H33_an_entry_stays_while_a_detached_disk_has_its_snapshot_or_a_domain_is_silent()
    {
        await RunAsync(new SnapshotGuestRequest("one"));
        Guest.Disks.Remove("vdb");
        await DeleteSnapshotOfDiskAsync(0, "one");
        await AssertRefusedAsync(new SnapshotGuestRequest("one"), "already has a snapshot");

        World.Nodes[1].Intercept = _ => throw Refusal.Unavailable("the storage hangs.");
        await RunAsync(new SnapshotGuestRequest("two"));

        Assert.Equal(["one", "two"], Guest.Entries.Select(one => one.Entry.Name));
    }

    [Fact]
    public async Task H33_a_name_is_free_again_after_a_restore_in_place()
    {
        await World.BackUpAsync(World.Nightly("first"));
        await RunAsync(new SnapshotGuestRequest("nightly"));
        await World.RollBackAsync("vm");
        Assert.Empty(await SnapshotsAsync());

        await RunAsync(new SnapshotGuestRequest("nightly"));

        Assert.Equal(["nightly complete vm-0 vm-1"], await SnapshotsAsync());
    }

    [Fact]
    public async Task H15_a_disk_that_another_guest_uses_is_neither_reverted_nor_deleted()
    {
        await RunAsync(new SnapshotGuestRequest("one"));
        (await World.AddGuestAsync("other", 0)).Disks["vdb"] = Guest.Disks["vdb"];

        await AssertRefusedAsync(new RevertGuestRequest("one"), "guest 'other' uses it too");
        await RunAsync(new DeleteGuestRequest(Disks: true));

        await World.AssertDisksAsync("other-0", "vm-1");
    }

    [Fact]
    public async Task A_running_guest_is_not_cloned_reverted_or_deleted()
    {
        await RunAsync(new SnapshotGuestRequest("one"));
        await World.TryStartAsync(Guest);

        GuestRequest[] requests = [new CloneGuestRequest("copy"), new RevertGuestRequest("one"), new DeleteGuestRequest()];
        foreach (var request in requests)
        {
            await AssertRefusedAsync(request, "spm guest stop vm");
        }
    }

    [Fact]
    public async Task H33_a_snapshot_stays_complete_when_an_older_one_from_the_same_second_is_deleted()
    {
        foreach (var name in new[] { "one", "two", "three" })
        {
            await RunAsync(new SnapshotGuestRequest(name));
        }

        await RunAsync(new DeleteGuestSnapshotRequest("one"));
        await RunAsync(new DeleteGuestSnapshotRequest("two"));

        Assert.Equal(["three complete vm-0 vm-1"], await SnapshotsAsync());
    }

    [Fact]
    public async Task H37_a_running_guest_gets_no_snapshot_from_another_host()
    {
        await World.TryStartAsync(Guest);
        Guest.Host = "host2";

        await AssertRefusedAsync(new SnapshotGuestRequest("one"), "runs on 'host2'");

        Assert.Empty(Guest.Entries);
    }

    [Fact]
    public async Task H33_a_later_snapshot_of_one_disk_does_not_stand_for_the_one_whose_name_it_has()
    {
        await RunAsync(new SnapshotGuestRequest("one"));
        var (entry, archive) = Guest.Entries[0];
        var earlier = new Dictionary<string, DateTimeOffset>(entry.Disks!) { [Guest.Disks["vdb"]] = entry.Taken.AddHours(-1) };
        Guest.Entries[0] = (entry with { Disks = earlier }, archive);

        Assert.Equal(["one incomplete vm-0"], await SnapshotsAsync());
        await AssertRefusedAsync(new RevertGuestRequest("one"), "some of its disks lack");
    }

    [Fact]
    public async Task H33_a_detached_disk_with_a_later_snapshot_refuses_a_revert_and_a_deleted_one_does_not()
    {
        await RunAsync(new SnapshotGuestRequest("one"));
        Guest.Disks.Remove("vdb");
        var holder = World.Nodes[^1];
        await holder.AskAsync(new VolumeChange.CreateSnapshot("precious") { Volume = "vm-1" });

        await AssertRefusedAsync(new RevertGuestRequest("one"), "has got snapshot 'precious'");
        await holder.AskAsync(new DeleteVolumeRequest("vm-1", WithSnapshots: true));

        Assert.Equal(["one complete vm-0"], await SnapshotsAsync());
        var command = new TestCommand(World.Nodes);
        await RunAsync(new RevertGuestRequest("one"), command.Context);
        Assert.Contains(command.Notes, note => note.Contains("is not in the pool any more", StringComparison.Ordinal));
    }

    [Fact]
    public async Task H33_a_snapshot_without_an_entry_reverts_only_the_disks_and_says_so()
    {
        await RunAsync(new SnapshotGuestRequest("one"));
        Guest.Entries.Clear();
        await World.WriteAsync(Guest);
        var command = new TestCommand(World.Nodes);
        Assert.Equal(["one disks only vm-0 vm-1"], await SnapshotsAsync());

        await RunAsync(new RevertGuestRequest("one"), command.Context);

        Assert.Equal(2, Guest.Firmware);
        Assert.Contains(command.Notes, note => note.Contains("has only disks", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_revert_keeps_a_disk_that_was_added_since_in_the_pool()
    {
        await RunAsync(new SnapshotGuestRequest("one"));
        var added = await World.Nodes[0].AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 1 << 20, "cow", "added"));
        Guest.Disks["vdc"] = added.DiskId;

        await RunAsync(new RevertGuestRequest("one"));

        Assert.Equal(["vda", "vdb"], Guest.Disks.Keys);
        await World.AssertDisksAsync("added", "vm-0", "vm-1");
    }

    [Fact]
    public async Task R24_a_repeated_request_changes_nothing_and_says_so()
    {
        var command = new TestCommand(World.Nodes);
        World.Nodes[0].Domains = command.Context.Domains;
        await using var node = command.Connect(World.Nodes[0].Url);
        var request = new DeleteGuestRequest(Disks: true) { Disk = "vm", Request = DiskSteps.NewId() };

        var first = await new DiskRunner(command.Context, node).SendAsync(request);
        World.Guests.Add(Guest);
        var second = await new DiskRunner(command.Context, node).SendAsync(request);

        Assert.Equal((true, false), (first.Details?.Changed, second.Details?.Changed));
        Assert.Single(World.Guests);
    }
}

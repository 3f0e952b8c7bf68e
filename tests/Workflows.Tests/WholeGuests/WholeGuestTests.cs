using OvirtSpm.Workflows.Disks;
using OvirtSpm.Workflows.Tests.Backups;
using OvirtSpm.Workflows.WholeGuests;

namespace OvirtSpm.Workflows.Tests.WholeGuests;

/// <summary>The guest <c>vm</c> has a disk in each of two domains.</summary>
public sealed class WholeGuestTests : IAsyncLifetime
{
    BackupWorld world = null!;
    ModelGuest guest = null!;

    public async ValueTask InitializeAsync()
    {
        world = await BackupWorld.StartAsync();
        await PrepareAsync();
    }

    public ValueTask DisposeAsync() => world.DisposeAsync();

    [Fact, Trait("sweep", "workflows")]
    public Task H33_an_interrupted_snapshot_is_never_complete_before_all_disks_have_it() => TestCommand.InterruptEverywhereAsync(
        world.Nodes, PrepareAsync,
        context => guest.Entries is [{ Entry.Disks: not null }] ? Task.CompletedTask : RunAsync(new SnapshotGuestRequest("one"), context),
        async () => Assert.Equal(["one complete vm-0 vm-1"], await SnapshotsAsync()),
        async () => Assert.All(await SnapshotsAsync(), one => Assert.Matches("^one (incomplete.*|complete vm-0 vm-1)$", one)));

    [Fact, Trait("sweep", "workflows")]
    public Task H33_an_interrupted_revert_blocks_the_guest_until_it_is_repeated() => TestCommand.InterruptEverywhereAsync(
        world.Nodes,
        async () =>
        {
            await PrepareAsync();
            await RunAsync(new SnapshotGuestRequest("one"));
            await world.WriteAsync(guest);
            await RunAsync(new SnapshotGuestRequest("two"));
        },
        context => RunAsync(new RevertGuestRequest("one"), context),
        async () =>
        {
            Assert.Equal(["one complete vm-0 vm-1"], await SnapshotsAsync());
            Assert.Equal((1, null), (guest.Firmware, guest.Rollback));
        },
        async () =>
        {
            var depths = (await PoolDisks.ReadAsync(new TestCommand(world.Nodes).Context)).All.Select(disk => disk.Summary.Snapshots.Count);
            Assert.True(guest.Rollback is not null || depths.All(depth => depth == guest.Firmware));
        });

    [Fact, Trait("sweep", "workflows")]
    public Task An_interrupted_deletion_of_a_snapshot_is_completed() => TestCommand.InterruptEverywhereAsync(
        world.Nodes,
        async () =>
        {
            await PrepareAsync();
            await RunAsync(new SnapshotGuestRequest("one"));
        },
        context => guest.Entries is [] ? Task.CompletedTask : RunAsync(new DeleteGuestSnapshotRequest("one"), context),
        async () => Assert.Empty(await SnapshotsAsync()));

    [Fact, Trait("sweep", "workflows")]
    public Task An_interrupted_clone_leaves_no_further_disks() => TestCommand.InterruptEverywhereAsync(
        world.Nodes, PrepareAsync,
        async context =>
        {
            if (!(await world.AliasesAsync()).SequenceEqual(["copy-vda", "copy-vdb", "vm-0", "vm-1"]))
            {
                await RunAsync(new CloneGuestRequest("copy"), context);
            }
        },
        async () =>
        {
            await world.AssertDisksAsync("copy-vda", "copy-vdb", "vm-0", "vm-1");
            var disks = await world.DisksAsync(world.Guests.Single(one => one.Name == "copy"));
            Assert.Equal(world.Nodes, disks.Select(disk => disk.Node));
        });

    [Fact, Trait("sweep", "workflows")]
    public Task Interrupted_clones_of_a_running_guests_snapshot_are_completed_by_a_repetition() => TestCommand.InterruptEverywhereAsync(
        world.Nodes,
        async () =>
        {
            await PrepareAsync();
            await RunAsync(new SnapshotGuestRequest("one"));
            await world.WriteAsync(guest);
            guest.IsRunning = true;
        },
        context => RunAsync(new CloneGuestRequest { Names = ["a", "b"], Snapshot = "one", IfAbsent = true }, context),
        async () =>
        {
            await world.AssertDisksAsync("a-vda", "a-vdb", "b-vda", "b-vdb", "vm-0", "vm-1");
            Assert.Equal([guest.Firmware - 1, guest.Firmware - 1], world.Guests.Where(one => one != guest).Select(one => one.Firmware));
        });

    [Fact]
    public async Task A_name_that_is_taken_refuses_all_clones_before_the_first_copy()
    {
        await RunAsync(new CloneGuestRequest("b"));

        await AssertRefusedAsync(new CloneGuestRequest { Names = ["a", "b"] }, "'b' already exists");
        await AssertRefusedAsync(new CloneGuestRequest { Names = ["a", "vm"], IfAbsent = true }, "'vm' already exists");

        await world.AssertDisksAsync("b-vda", "b-vdb", "vm-0", "vm-1");
    }

    [Fact]
    public async Task Clones_that_fail_halfway_name_those_that_exist()
    {
        var command = new TestCommand(world.Nodes);
        world.Nodes[1].Intercept = request =>
            request is VolumeChange.Rename { Alias: "b-vdb" } ? throw Refusal.NoSpace("the pool is full.") : null;

        await Assert.ThrowsAsync<Refusal>(() => RunAsync(new CloneGuestRequest { Names = ["a", "b"] }, command.Context));

        Assert.Contains("these clones exist: 'a'.", string.Concat(command.Context.Progress.Details.Notes));
    }

    [Theory, Trait("sweep", "workflows")]
    [InlineData("shop")]
    [InlineData("vm-old")]
    public Task H33_an_interrupted_rename_blocks_the_guest_until_it_is_repeated(string name) => TestCommand.InterruptEverywhereAsync(
        world.Nodes, PrepareAsync,
        context => new GuestOperations().RunAsync(InNode(context), new RenameGuestRequest(name) { Disk = $"{guest.Uuid}" }, "disk-1-0"),
        async () =>
        {
            await world.AssertDisksAsync($"{name}-0", $"{name}-1");
            Assert.Equal((name, null), (guest.Name, guest.Rollback));
        },
        async () => Assert.True(
            guest.Rollback is not null || (await world.AliasesAsync()).SequenceEqual([$"{guest.Name}-0", $"{guest.Name}-1"])));

    [Fact]
    public async Task A_rename_is_refused_for_a_running_guest_a_taken_name_and_a_pool_with_an_earlier_release()
    {
        await RunAsync(new CloneGuestRequest("other"));
        await AssertRefusedAsync(new RenameGuestRequest("other"), "another guest named 'other'");
        guest.IsRunning = true;
        await AssertRefusedAsync(new RenameGuestRequest("shop"), "spm guest stop vm");
        (guest.IsRunning, world.StoresClaims) = (false, false);
        await AssertRefusedAsync(new RenameGuestRequest("shop"), "Upgrade all hosts");

        Assert.Equal(("vm", null), (guest.Name, guest.Rollback));
    }

    [Fact, Trait("sweep", "workflows")]
    public Task An_interrupted_deletion_blocks_the_guest_until_it_is_repeated() => TestCommand.InterruptEverywhereAsync(
        world.Nodes, PrepareAsync,
        context => world.Guests is [] ? Task.CompletedTask : RunAsync(new DeleteGuestRequest(Disks: true), context),
        async () => Assert.Equal((0, 0), (world.Guests.Count, (await world.AliasesAsync()).Count)),
        async () => Assert.True(guest.Rollback is not null || (await world.AliasesAsync()).Count == 2));

    [Fact]
    public async Task A_protected_disk_refuses_a_deletion_and_a_revert_before_any_change()
    {
        await RunAsync(new SnapshotGuestRequest("one"));
        await world.Nodes[1].AskAsync(new VolumeChange.Protect(true) { Volume = "vm-1" });
        var before = (await world.DisksAsync(guest)).Select(disk => disk.Top.Volume).ToList();

        await AssertRefusedAsync(new DeleteGuestRequest(Disks: true), "it is protected");
        await AssertRefusedAsync(new RevertGuestRequest("one"), "it is protected");

        Assert.Equal(before, (await world.DisksAsync(guest)).Select(disk => disk.Top.Volume));
        Assert.Null(guest.Rollback);
    }

    [Theory]
    [InlineData("vm-1")]
    [InlineData("vm-1@one")]
    public async Task H33_an_active_volume_of_a_later_disk_refuses_a_deletion_before_any_change(string alias)
    {
        await RunAsync(new SnapshotGuestRequest("one"));
        var active = (await world.Nodes[1].VolumesAsync()).Single(volume => volume.Alias == alias)
            with { ActiveHosts = [new(TestNode.Name, 1, ActiveHost.Read)] };
        world.Nodes[1].Intercept = request => (request as GetVolumeRequest)?.Volume == active.Volume ? active : null;

        await AssertRefusedAsync(new DeleteGuestRequest(Disks: true), $"'{alias}' is active on host1");

        await world.AssertDisksAsync("vm-0", "vm-1");
        Assert.Null(guest.Rollback);
    }

    [Fact]
    public async Task H33_a_host_that_could_not_undefine_the_guest_refuses_a_deletion_before_any_change()
    {
        guest.Obstacle = "its NVRAM is a link.";

        await AssertRefusedAsync(new DeleteGuestRequest(Disks: true), "its NVRAM is a link");

        await world.AssertDisksAsync("vm-0", "vm-1");
        Assert.Null(guest.Rollback);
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

        Assert.Equal([next], guest.Entries.Select(one => one.Entry.Name));
        Assert.Equal([$"{next} complete vm-0 vm-1"], await SnapshotsAsync());
    }

    [Fact]
    public async Task H33_an_entry_stays_while_a_detached_disk_has_its_snapshot_or_a_domain_is_silent()
    {
        await RunAsync(new SnapshotGuestRequest("one"));
        guest.Disks.Remove("vdb");
        await DeleteSnapshotOfDiskAsync(0, "one");
        await AssertRefusedAsync(new SnapshotGuestRequest("one"), "already has a snapshot");

        world.Nodes[1].Intercept = _ => throw Refusal.Unavailable("the storage hangs.");
        await RunAsync(new SnapshotGuestRequest("two"));

        Assert.Equal(["one", "two"], guest.Entries.Select(one => one.Entry.Name));
    }

    [Fact]
    public async Task H33_a_name_is_free_again_after_a_restore_in_place()
    {
        await world.BackUpAsync(world.Nightly("first"));
        await RunAsync(new SnapshotGuestRequest("nightly"));
        await world.RollBackAsync("vm");
        Assert.Empty(await SnapshotsAsync());

        await RunAsync(new SnapshotGuestRequest("nightly"));

        Assert.Equal(["nightly complete vm-0 vm-1"], await SnapshotsAsync());
    }

    [Fact]
    public async Task H15_a_disk_that_another_guest_uses_is_neither_reverted_nor_deleted()
    {
        await RunAsync(new SnapshotGuestRequest("one"));
        (await world.AddGuestAsync("other", 0)).Disks["vdb"] = guest.Disks["vdb"];

        await AssertRefusedAsync(new RevertGuestRequest("one"), "guest 'other' uses it too");
        await RunAsync(new DeleteGuestRequest(Disks: true));

        await world.AssertDisksAsync("other-0", "vm-1");
    }

    [Fact]
    public async Task A_running_guest_is_not_cloned_reverted_or_deleted()
    {
        await RunAsync(new SnapshotGuestRequest("one"));
        await world.TryStartAsync(guest);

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
        await world.TryStartAsync(guest);
        guest.Host = "host2";

        await AssertRefusedAsync(new SnapshotGuestRequest("one"), "runs on 'host2'");

        Assert.Empty(guest.Entries);
    }

    [Theory]
    [InlineData(true, "its edits on 'host1' could not be saved")]
    [InlineData(false, "'host2' does not answer")]
    public async Task H34_disks_are_deleted_despite_unsaved_edits_or_a_silent_host_only_by_force(bool hasEdits, string words)
    {
        guest.HasEdits = hasEdits;
        world.Nodes[1].OtherHosts.AddRange(hasEdits ? [] : [Stopped("host2")]);

        await AssertRefusedAsync(new DeleteGuestRequest(Disks: true), words);
        await world.AssertDisksAsync("vm-0", "vm-1");
        Assert.Equal((null, null), (guest.Rollback, guest.Claims));

        await RunAsync(new DeleteGuestRequest(Disks: true, Force: true));
        await world.AssertDisksAsync();
    }

    [Fact]
    public async Task H34_a_fenced_host_does_not_delay_a_deletion()
    {
        world.Nodes[1].OtherHosts.Add(Stopped("host2"));
        world.GoneHosts.Add("host2");

        await RunAsync(new DeleteGuestRequest(Disks: true));

        await world.AssertDisksAsync();
    }

    [Fact]
    public async Task H34_a_deletion_spares_a_disk_that_virsh_has_just_detached()
    {
        guest.UnsavedDetach = "vdb";

        await RunAsync(new DeleteGuestRequest(Disks: true));

        Assert.Empty(world.Guests);
        Assert.Contains(await world.Nodes[^1].AskAsync(new ListVolumesRequest()), volume => volume.Alias == "vm-1");
    }

    [Fact]
    public async Task H33_a_later_snapshot_of_one_disk_does_not_stand_for_the_one_whose_name_it_has()
    {
        await RunAsync(new SnapshotGuestRequest("one"));
        var (entry, archive) = guest.Entries[0];
        var earlier = new Dictionary<string, DateTimeOffset>(entry.Disks!) { [guest.Disks["vdb"]] = entry.Taken.AddHours(-1) };
        guest.Entries[0] = (entry with { Disks = earlier }, archive);

        Assert.Equal(["one incomplete vm-0"], await SnapshotsAsync());
        await AssertRefusedAsync(new RevertGuestRequest("one"), "some of its disks lack");
    }

    [Fact]
    public async Task H33_a_detached_disk_with_a_later_snapshot_refuses_a_revert_and_a_deleted_one_does_not()
    {
        await RunAsync(new SnapshotGuestRequest("one"));
        guest.Disks.Remove("vdb");
        var holder = world.Nodes[^1];
        await holder.AskAsync(new VolumeChange.CreateSnapshot("precious") { Volume = "vm-1" });

        await AssertRefusedAsync(new RevertGuestRequest("one"), "has got snapshot 'precious'");
        await holder.AskAsync(new DeleteVolumeRequest("vm-1", WithSnapshots: true));

        Assert.Equal(["one complete vm-0"], await SnapshotsAsync());
        var command = new TestCommand(world.Nodes);
        await RunAsync(new RevertGuestRequest("one"), command.Context);
        Assert.Contains(command.Notes, note => note.Contains("is not in the pool any more", StringComparison.Ordinal));
    }

    [Fact]
    public async Task H33_a_snapshot_without_an_entry_reverts_only_the_disks_and_says_so()
    {
        await RunAsync(new SnapshotGuestRequest("one"));
        guest.Entries.Clear();
        await world.WriteAsync(guest);
        var command = new TestCommand(world.Nodes);
        Assert.Equal(["one disks only vm-0 vm-1"], await SnapshotsAsync());

        await RunAsync(new RevertGuestRequest("one"), command.Context);

        Assert.Equal(2, guest.Firmware);
        Assert.Contains(command.Notes, note => note.Contains("has only disks", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_revert_keeps_a_disk_that_was_added_since_in_the_pool()
    {
        await RunAsync(new SnapshotGuestRequest("one"));
        var added = await world.Nodes[0].AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 1 << 20, "cow", "added"));
        guest.Disks["vdc"] = added.DiskId;

        await RunAsync(new RevertGuestRequest("one"));

        Assert.Equal(["vda", "vdb"], guest.Disks.Keys);
        await world.AssertDisksAsync("added", "vm-0", "vm-1");
    }

    [Fact]
    public async Task R24_a_repeated_request_changes_nothing_and_says_so()
    {
        var command = new TestCommand(world.Nodes);
        world.Nodes[0].Domains = command.Context.Domains;
        await using var node = command.Connect(world.Nodes[0].Url);
        var request = new DeleteGuestRequest(Disks: true) { Disk = "vm", Request = DiskSteps.NewId() };

        var first = await new DiskRunner(command.Context, node).SendAsync(request);
        world.Guests.Add(guest);
        var second = await new DiskRunner(command.Context, node).SendAsync(request);

        Assert.Equal((true, false), (first.Details?.Changed, second.Details?.Changed));
        Assert.Single(world.Guests);
    }

    [Fact]
    public async Task The_description_of_a_guest_needs_no_more_requests_among_many()
    {
        var few = await CountRequestsAsync();
        for (var number = 0; number < 20; number++)
        {
            await world.AddGuestAsync($"other{number}", number % 2);
        }

        Assert.Equal(few, await CountRequestsAsync());
    }

    [Fact]
    public async Task The_description_of_a_guest_asks_each_domain_only_for_that_guests_verdict()
    {
        await world.AddGuestAsync("other", 0);
        System.Collections.Concurrent.ConcurrentQueue<string> asked = [];
        var command = new TestCommand(world.Nodes) { BeforeStep = request => Task.Run(() => asked.Enqueue(request)) };
        await using var node = command.Connect(world.Nodes[0].Url);

        await (await DescribeAsync(command)).InfoAsync();

        Assert.Equal(2, asked.Count(request => request.StartsWith("GET /v1/definitions?all=true&name=vm ", StringComparison.Ordinal)));
        Assert.Equal("vm", Assert.Single(await node.VerdictsAsync("vm")).Name);
    }

    [Fact]
    public async Task The_limit_for_other_domains_does_not_apply_to_the_nodes_own()
    {
        world.Nodes[0].BeforeRead = request => Task.Delay(request is ListVolumesRequest ? 100 : 0);

        var pool = await PoolDisks.ReadAsync(InNode(new TestCommand(world.Nodes).Context), timeout: TimeSpan.FromMilliseconds(4));

        Assert.Contains(pool.All, disk => disk.Name == "vm-0");
    }

    [Fact]
    public async Task A_host_finds_the_guests_of_a_disk_on_a_LUN_with_one_list_of_the_volumes()
    {
        var top = await world.Nodes[0].AskAsync(new GetVolumeRequest("vm-0"));
        List<IPoolRequest> reads = [];
        world.Nodes[0].BeforeRead = request => Task.Run(() => reads.Add(request));

        var disk = await DiskCatalog.OwnSummaryAsync(world.Nodes[0], top.Volume);

        Assert.Equal("vm-0", disk.Name);
        Assert.IsType<ListVolumesRequest>(Assert.Single(reads));
    }

    [Theory]
    [InlineData(1, GuestStates.Stopped)]
    [InlineData(2, GuestStates.Unknown)]
    public async Task A_guest_has_the_verdict_of_the_domain_that_lists_its_record(int domainsWithout, string state)
    {
        foreach (var node in world.Nodes.Take(domainsWithout))
        {
            node.Definitions = new ModelDefinitions(world, node) { HasNoRecords = true };
        }

        var info = await (await DescribeAsync(new(world.Nodes))).InfoAsync();

        Assert.Equal((state, state), (info.Guest.State, info.Guest.Verdict?.State));
    }

    [Theory]
    [InlineData(null, 0)]
    [InlineData(TestNode.Name, 1)]
    public async Task Only_the_hosts_that_have_defined_a_guest_without_a_host_are_asked_for_edits(string? definedOn, int requests)
    {
        var command = new TestCommand(world.Nodes);
        var record = new GuestRecordReply(guest.Describe() with { Host = null }, [], [], IsDefinedHere: false)
        {
            DefinedOn = definedOn is null ? [] : [definedOn],
        };

        await command.RunAsync(context => new WholeGuest(InNode(context), record).SaveEditsAsync());

        Assert.Equal(requests, command.Sent.Count(request => request == "CALL SaveEdits"));
    }

    static HostReply Stopped(string name) => new(2, name, "free", 1, "http://127.0.0.1:1", "hsm", 0, "none", null, 0, Maintenance: false);

    async Task PrepareAsync()
    {
        world.Connect();
        guest = await world.AddGuestAsync("vm", 0, 1);
    }

    Task<VolumeReply?> RunAsync(GuestRequest request, WorkflowContext? context = null) =>
        new GuestOperations().RunAsync(InNode(context ?? new TestCommand(world.Nodes).Context), request with { Disk = "vm" }, "disk-1-0");

    WorkflowContext InNode(WorkflowContext context) => context with { Own = new(world.Nodes[0], world.Nodes[0].Url) };

    Task<VolumeReply> DeleteSnapshotOfDiskAsync(int domain, string name) =>
        world.Nodes[domain].AskAsync(new VolumeChange.DeleteSnapshot(name) { Volume = $"vm-{domain}" });

    async Task AssertRefusedAsync(GuestRequest request, string words) =>
        Assert.Contains(words, (await Assert.ThrowsAsync<Refusal>(() => RunAsync(request))).Message, StringComparison.Ordinal);

    async Task<GuestDescription> DescribeAsync(TestCommand command) =>
        new(InNode(command.Context), await WholeGuest.ReadAsync(InNode(command.Context), "vm"));

    async Task<List<string>> SnapshotsAsync()
    {
        var snapshots = await (await DescribeAsync(new(world.Nodes))).SnapshotsAsync();
        return [.. snapshots.Select(one => $"{one.Name} {one.State} {string.Join(' ', one.Disks)}")];
    }

    /// <remarks>A slow machine would add probes, which ask for the status.</remarks>
    async Task<int> CountRequestsAsync()
    {
        var command = new TestCommand(world.Nodes);
        var info = await (await DescribeAsync(command)).InfoAsync();
        Assert.Equal(["d1", "d2"], info.Drives.Select(drive => drive.Domain));
        return command.Sent.Count(request => !request.EndsWith("/status", StringComparison.Ordinal));
    }
}

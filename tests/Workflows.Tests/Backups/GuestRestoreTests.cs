using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.Workflows.Tests.Backups;

/// <summary>The guest 'vm' has a disk in each of two domains. It had written 1 at the backup 'mon', and has written 2 since.</summary>
public sealed class GuestRestoreTests : IAsyncLifetime
{
    BackupWorld world = null!;
    ModelGuest guest = null!;

    public async ValueTask InitializeAsync()
    {
        world = await BackupWorld.StartAsync();
        guest = await world.AddGuestAsync("vm", 0, 1);
        await world.BackUpAsync(world.Nightly("mon"));
        await world.WriteAsync(guest);
    }

    public ValueTask DisposeAsync() => world.DisposeAsync();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_guest_that_does_not_fit_is_refused_before_any_upload(bool inPlace)
    {
        foreach (var node in world.Nodes)
        {
            // One disk takes an extent. In place, each domain gets one disk.
            var domain = await node.AskAsync(new GetDomainRequest());
            var freeBytes = domain.Space.ReserveBytes + domain.ExtentSizeBytes - (inPlace ? 1 : 0);
            var full = domain with { Space = domain.Space with { FreeBytes = freeBytes } };
            node.Intercept = request => request is GetDomainRequest ? full : null;
        }
        var command = new TestCommand(world.Nodes);

        var refused = await Assert.ThrowsAsync<Refusal>(() =>
            inPlace ? world.RollBackAsync("vm", null, command.Context) : world.RestoreAsync("vm", "copy", null, command.Context));

        Assert.Equal(RefusalCode.NoSpace, refused.Code);
        Assert.DoesNotContain("POST /v1/uploads", command.Sent);
        Assert.Null(guest.Rollback);
    }

    [Fact]
    public async Task R46_a_rollback_that_needs_the_margin_is_refused_before_it_blocks_the_guest_while_another_runs()
    {
        var other = await world.AddGuestAsync("other", 0);
        await world.TryStartAsync(other);
        var domain = await world.Nodes[0].AskAsync(new GetDomainRequest());
        var full = domain with { Space = domain.Space with { FreeBytes = 2 * domain.ExtentSizeBytes } };
        world.Nodes[0].Intercept = request => request is GetDomainRequest ? full : null;

        var refused = await Assert.ThrowsAsync<Refusal>(() => world.RollBackAsync("vm"));

        Assert.Contains("reserved for running guests", refused.Message);
        Assert.Null(guest.Rollback);
        await world.StopAsync(other);
        await world.RollBackAsync("vm");
        await world.AssertReadsAsync("vm", 1, 1, 1);
    }

    [Fact]
    public async Task A_restored_guest_is_rolled_back_on_the_disks_that_have_the_names_now()
    {
        await world.BackUpAsync(world.Nightly("tue"));
        await world.DeleteAsync(guest);
        var restored = await world.RestoreAsync("vm", copy: null);
        // A look at an old backup gets the lost disk's id.
        await world.Nodes[0].AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", guest.Disks["vda"], 1 << 20, "cow", "look"));

        var rolledBack = await world.RollBackAsync("vm", "mon");

        Assert.Equal(restored.Disks, rolledBack.Disks);
        await world.AssertReadsAsync("vm", 1, 1, 1);
    }

    [Fact]
    public async Task A_guest_is_found_by_its_UUID_in_the_folder_of_an_increment()
    {
        await world.BackUpAsync(world.Nightly("tue"));

        var source = await GuestSource.FindAsync(new TestCommand(world.Nodes).Context, $"{world.Backups}/tue", $"{guest.Uuid}", null, null);

        await source.VerifyAsync();
        Assert.All(source.Archive.Disks, disk => Assert.Equal("mon", source.ManifestOf(disk)!.Since));
    }

    [Fact]
    public async Task The_disks_of_a_failed_restore_are_named_and_go_when_a_newer_backup_is_restored()
    {
        await FailSecondUploadAsync(context => world.RestoreAsync("vm", "other", null, context));
        var command = await FailSecondUploadAsync(context => world.RestoreAsync("vm", "copy", null, context));
        Assert.Contains(command.Notes, note => note.Contains("vda.restoring-"));
        await world.BackUpAsync(world.Nightly("tue"));

        await world.RestoreAsync("vm", "copy");

        await world.AssertReadsAsync("copy", 2, 2, 2);
        // The remaining one belongs to the restore of 'other'.
        Assert.Single(await world.AliasesAsync(), alias => alias!.Contains("restoring"));
    }

    [Fact]
    public async Task A_restore_that_runs_out_of_space_deletes_its_disks()
    {
        await FailSecondUploadAsync(context => world.RestoreAsync("vm", "copy", null, context), Refusal.NoSpace("the pool is full."));

        await world.AssertDisksAsync("vm-0", "vm-1");
    }

    [Fact]
    public async Task A_leftover_that_a_guest_uses_is_not_deleted()
    {
        await FailSecondUploadAsync(context => world.RestoreAsync("vm", "copy", null, context));
        var user = await world.AddGuestAsync("user");
        user.Disks["vda"] = (await world.TopsAsync()).Single(one => one.Value.Top.Alias!.Contains("restoring")).Key;
        await world.BackUpAsync(world.Manual("tue", "vm"));

        await world.RestoreAsync("vm", "copy");

        Assert.Equal(1, (await world.ReadAsync("user"))[0]);
    }

    [Fact]
    public async Task A_restore_does_not_cancel_the_download_of_a_disk_from_an_earlier_restore()
    {
        await world.RestoreAsync("vm", "copy");
        world.Guests.RemoveAt(1);
        var (node, top) = (await world.TopsAsync()).Values.Single(disk => disk.Top.Alias == "copy-vda");
        var download = await node.Transfers.BeginDownloadAsync(top.Volume, null);

        await world.RestoreAsync("vm", "copy");

        Assert.False(node.Tasks.List().Single(task => task.Task == download.Transfer).HasEnded);
    }

    [Fact]
    public async Task In_place_recreates_a_deleted_disk_and_detaches_a_newer_one()
    {
        await world.Nodes[1].AskAsync(new DeleteVolumeRequest("vm-1"));
        var added = await world.Nodes[0].AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 1 << 20, "cow", "new"));
        guest.Disks["vdb"] = added.Disk!;

        await world.RollBackAsync("vm");

        await world.AssertReadsAsync("vm", 1, 1, 1);
        await world.AssertDisksAsync("new", "vm-0", "vm-1");
        Assert.Contains(world.Notes, note => note.Contains("'new' is not part of the backup"));
    }

    [Fact]
    public async Task An_interrupted_rollback_is_not_mistaken_for_an_earlier_one_or_for_one_to_another_checkpoint()
    {
        await world.BackUpAsync(world.Nightly("tue"));
        await world.RollBackAsync("vm", "mon");
        await world.WriteAsync(guest);
        var command = await FailSecondUploadAsync(context => world.RollBackAsync("vm", "tue", context));
        Assert.Contains("guest 'vm' cannot start until you repeat the command", command.Notes);

        await world.RollBackAsync("vm", "mon");

        await world.AssertReadsAsync("vm", 1, 1, 1);
    }

    [Theory]
    [InlineData("running", "is active on")]
    [InlineData("disk of another guest", "guest 'other' uses it too")]
    [InlineData("not registered", "omit --in-place")]
    [InlineData("damaged backup", "checksum mismatch")]
    public async Task In_place_changes_nothing_if_it_is_refused(string state, string expected)
    {
        switch (state)
        {
            case "running":
                await world.TryStartAsync(guest);
                break;
            case "disk of another guest":
                (await world.AddGuestAsync("other")).Disks["vda"] = guest.Disks["vdb"];
                break;
            case "not registered":
                world.Guests.Clear();
                break;
            default:
                await File.AppendAllTextAsync(world.Catalog.All[^1].File, "x", TestContext.Current.CancellationToken);
                break;
        }

        var refused = await Assert.ThrowsAsync<Refusal>(() => world.RollBackAsync("vm"));

        Assert.Contains(expected, refused.Message);
        Assert.Null(guest.Rollback);
        Assert.All((await world.TopsAsync()).Values, disk => Assert.Equal(2, world.Content[disk.Top.Volume]));
    }

    [Fact]
    public async Task In_place_restores_a_lost_guest_as_without_the_option_unless_another_has_its_name()
    {
        await world.DeleteAsync(guest);
        world.Guests.Add(new ModelGuest("vm", Guid.NewGuid()));
        Assert.Contains("another guest has that name", (await Assert.ThrowsAsync<Refusal>(() => world.RollBackAsync("vm"))).Message);
        world.Guests.Clear();

        await world.RollBackAsync("vm");

        await world.AssertReadsAsync("vm", 1, 1, 1);
        Assert.Contains(world.Notes, note => note.Contains("as without --in-place"));
    }

    [Fact]
    public async Task In_place_refuses_a_disk_that_a_guest_on_another_host_uses()
    {
        await using var elsewhere = await BackupWorld.StartAsync();
        // The same position and domains give this guest the same disks.
        var disk = (await elsewhere.AddGuestAsync("other", 0)).Disks["vda"];
        elsewhere.Guests[0] = new("other", Guid.AllBitsSet) { Disks = { ["vda"] = disk } };
        elsewhere.Nodes[0].HostName = "host2";
        var url = elsewhere.Nodes[0].Url;
        world.Nodes[0].OtherHosts.Add(new(2, "host2", "live", 1, url, "hsm", 0, "none", null, 0, Maintenance: false, "node"));

        Assert.Contains("guest 'other' uses it too", (await Assert.ThrowsAsync<Refusal>(() => world.RollBackAsync("vm"))).Message);
    }

    async Task<TestCommand> FailSecondUploadAsync(Func<WorkflowContext, Task> restore, Refusal? failure = null)
    {
        var command = new TestCommand(world.Nodes);
        command.BeforeRequest = () =>
        {
            if (command.Sent.Count(request => request == "POST /v1/uploads") == 2 && command.Sent.Last() == "POST /v1/uploads")
            {
                throw failure ?? Refusal.Unavailable("the node has stopped.");
            }
            return Task.CompletedTask;
        };
        await Assert.ThrowsAsync<Refusal>(() => restore(command.Context));
        return command;
    }
}

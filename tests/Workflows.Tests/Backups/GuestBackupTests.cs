using System.Diagnostics.Metrics;
using OvirtSpm.Guests;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.Workflows.Tests.Backups;

/// <summary>Backups of whole guests, on a host with two domains.</summary>
public sealed class GuestBackupTests : IAsyncLifetime
{
    BackupWorld world = null!;

    public async ValueTask InitializeAsync() => world = await BackupWorld.StartAsync();

    public ValueTask DisposeAsync() => world.DisposeAsync();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task H13_a_stopped_guest_that_tries_to_start_at_every_request_is_saved_at_one_instant(bool isManual)
    {
        var guest = await world.AddGuestAsync("vm", 0, 0, 1);
        var command = new TestCommand(world.Nodes);
        // The domains are surveyed concurrently, and a start would then be seen half done.
        command.BeforeRequest = () => command.Sent.Contains("GET /v1/backup-locations") ? world.WriteAsync(guest) : Task.CompletedTask;

        await world.BackUpAsync(isManual ? world.Manual("mon", "vm") : world.Nightly("mon"), command.Context);

        await world.RestoreAsync("vm", "copy");
        Assert.Single((await world.ReadAsync("copy")).Distinct());
        Assert.DoesNotContain(world.Notes, note => note.StartsWith("warning", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_known_directory_is_not_recorded_again_and_a_failed_record_stops_no_backup()
    {
        await world.AddGuestAsync("vm", 0);
        using var meter = new Meter("test");
        var state = Directory.CreateDirectory(world.At("state")).FullName;
        foreach (var node in world.Nodes)
        {
            node.Backups = new BackupAges(state, Guid.NewGuid(), meter, TimeProvider.System);
        }
        var (first, second) = (new TestCommand(world.Nodes), new TestCommand(world.Nodes));

        await world.BackUpAsync(world.Nightly("mon"), first.Context);
        await world.BackUpAsync(world.Nightly("tue"), second.Context);
        Directory.Delete(state, recursive: true);
        await world.BackUpAsync(world.Nightly("wed"));

        Assert.Contains("POST /v1/backup-locations", first.Sent);
        Assert.DoesNotContain("POST /v1/backup-locations", second.Sent);
        Assert.Contains(world.Notes, note => note.Contains("could not record the directory"));
    }

    [Fact]
    public async Task A_writable_disk_outside_the_pool_is_named_by_the_backup_and_in_the_list()
    {
        var guest = await world.AddGuestAsync("vm", 0);
        guest.OtherDevices = "<disk type='file' device='disk'><source file='/srv/data.img'/><target dev='vdb'/></disk>";

        await world.BackUpAsync(world.Nightly("mon"));

        Assert.Contains(world.Notes, note => note.Contains("vdb of guest 'vm' (/srv/data.img) is not in a shared domain"));
        Assert.Equal(["vdb"], Assert.Single(await world.Inspect().GuestsAsync(readsData: false)).Missing);
    }

    [Fact]
    public async Task H13_the_firmware_of_a_running_guest_is_read_before_its_disks_are_staged()
    {
        var guest = await world.AddGuestAsync("vm", 0);
        await world.TryStartAsync(guest);
        world.StagesBackups = true;
        var command = new TestCommand(world.Nodes);
        command.BeforeRequest = () => command.Sent.LastOrDefault()?.StartsWith("GET /v1/guest-tasks/", StringComparison.Ordinal) == true
            ? world.WriteAsync(guest) : Task.CompletedTask;

        await world.BackUpAsync(world.Nightly("mon"), command.Context);

        await world.RestoreAsync("vm", "copy");
        await world.AssertReadsAsync("copy", 1, 1);
    }

    [Fact]
    public async Task A_domain_that_does_not_recognize_the_directory_does_not_stop_the_others()
    {
        await world.AddGuestAsync("first", 0);
        await world.AddGuestAsync("second", 1);
        using var meter = new Meter("test");
        var ages = new BackupAges(world.At(""), Guid.NewGuid(), meter, TimeProvider.System);
        ages.Record(new BackupLocation(Environment.MachineName, world.Backups, "/", Marker: ".spm-backups-lost"));
        world.Nodes[1].Backups = ages;

        var outcome = await world.TryBackUpAsync(world.Nightly("mon"));

        Assert.Equal("first-0", Assert.Single(outcome.Written).Alias);
        Assert.Contains("--new-directory", Assert.Single(outcome.Failures).Message);
    }

    [Fact]
    public async Task A_nightly_backup_that_cannot_begin_is_recorded_as_failed_until_the_next_one_succeeds()
    {
        await world.AddGuestAsync("vm", 0);
        using var meter = new Meter("test");
        var ages = world.Nodes[0].Backups = new BackupAges(world.At(""), Guid.NewGuid(), meter, TimeProvider.System);

        await Assert.ThrowsAsync<Refusal>(() => world.TryBackUpAsync(world.Nightly("mon") with { NeedsDirectory = true }));
        Assert.Contains("does not exist", Assert.Single(ages.Runs).Error);

        await world.BackUpAsync(world.Nightly("tue"));
        Assert.Equal((BackupRunReply.All, null), (Assert.Single(ages.Runs).Selection, ages.Runs[0].Error));
    }

    [Fact]
    public async Task A_host_records_the_date_of_a_backup_that_it_leaves_to_another_host()
    {
        await world.AddGuestAsync("vm", 0);
        await world.BackUpAsync(world.Nightly("mon"));
        using var meter = new Meter("test");
        var node = world.Nodes[0];
        var ages = node.Backups = new BackupAges(world.At(""), Guid.NewGuid(), meter, TimeProvider.System);
        node.OtherHosts.Add(new HostReply(2, node.HostName, "live", 1, null, "hsm", 0, null, null, 0, false));
        node.HostName = "host2";

        Assert.Empty((await world.TryBackUpAsync(world.Nightly("tue"))).Written);

        var taken = Assert.Single(world.Catalog.All).Manifest.Taken;
        Assert.InRange(Assert.Single(ages.Ages).Since, taken.AddHours(-1), taken);
    }

    [Fact]
    public async Task A_guest_that_is_named_as_a_disk_leads_to_the_right_option()
    {
        await world.AddGuestAsync("vm", 0);
        var refusal = await Assert.ThrowsAsync<Refusal>(() => world.TryBackUpAsync(world.Manual("mon", guest: null, "vm"), domain: 0));
        Assert.Contains("--guest vm", refusal.Message);
    }

    [Fact]
    public async Task The_tasks_of_a_backup_and_a_restore_are_listed_as_such()
    {
        await world.AddGuestAsync("vm", 0);
        await world.BackUpAsync(world.Nightly("mon"));
        await world.RestoreAsync("vm", "copy");
        var kinds = world.Nodes.SelectMany(node => node.Tasks.List()).Select(TaskList.KindOf).ToHashSet();
        Assert.Superset(new HashSet<string>(["backup", "restore"]), kinds);
    }

    [Fact]
    public async Task H13_an_unchanged_disk_whose_hold_was_lost_is_not_saved()
    {
        await world.AddGuestAsync("vm", 0, 1);
        await world.BackUpAsync(world.Nightly("mon"));
        var command = new TestCommand(world.Nodes);
        // The definition is read while both disks are held.
        command.BeforeRequest = () => command.Sent.Last() == "PUT /v1/definition-steps" ? world.ExpireTransfersAsync() : Task.CompletedTask;

        var outcome = await world.TryBackUpAsync(world.Nightly("tue"), command.Context);

        Assert.Equal((0, 2), (outcome.Written.Count, outcome.Failures.Count));
        Assert.Single(world.Catalog.ArchiveFiles);
    }

    [Fact]
    public async Task A_repeated_attempt_ends_the_download_whose_cancellation_was_lost()
    {
        await world.AddGuestAsync("vm", 0);
        var domain = await world.Nodes[0].AskAsync(new GetDomainRequest());
        world.Nodes[0].Intercept = asked => asked is GetDomainRequest
            ? domain with { Space = domain.Space with { Takeover = "quick" }, FailoverBoundSeconds = 600 } : null;
        var (command, lost) = (new TestCommand(world.Nodes), 0);
        // The network loses the first request of the download, and then its cancellation.
        command.BeforeRequest = () =>
        {
            if (lost == 1 || lost == 0 && command.Sent.Last().EndsWith("/extents", StringComparison.Ordinal))
            {
                lost++;
                throw Refusal.Unavailable("lost").Because(FailoverReasons.SpmLost);
            }
            return Task.CompletedTask;
        };

        await world.BackUpAsync(world.Nightly("mon"), command.Context);

        Assert.Equal(2, lost);
        await world.VerifyAsync();
    }

    [Fact]
    public async Task H13_a_disk_that_waits_for_its_turn_is_read_before_its_download_would_time_out()
    {
        await world.AddGuestAsync("vm", 0);
        var (clock, read) = (new ManualClock(), new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        var command = new TestCommand(world.Nodes);
        var context = command.Context with { Clock = clock };
        var domain = await DomainSurvey.ReadAsync(context, context.Domains.All[0]);
        await using var held = await HeldDisk.OpenAsync(context, domain.Describe(domain.Disks[0].Top));
        command.BeforeRequest = () => Task.FromResult(read.TrySetResult());

        clock.Pass(TimeSpan.FromMinutes(14));

        await read.Task.WaitAsync(Hang.Limit);
        Assert.EndsWith("/content", command.Sent.Last());
    }

    [Fact]
    public async Task H13_a_running_guest_in_two_domains_is_saved_at_one_instant()
    {
        var guest = await world.AddGuestAsync("vm", 0, 0, 1);
        await world.TryStartAsync(guest);
        var disks = await world.DisksAsync(guest);
        var command = new TestCommand(world.Nodes) { BeforeRequest = () => world.WriteAsync(guest, disks) };

        await world.BackUpAsync(world.Nightly("mon"), command.Context);

        Assert.Equal(["vda", "vdb", "vdc"], Assert.Single(await world.Inspect().GuestsAsync(readsData: false)).Disks);
        await world.RestoreAsync("vm", "copy");
        Assert.Single((await world.ReadAsync("copy"))[..3].Distinct());
        Assert.DoesNotContain(command.Notes.Concat(world.Notes), note => note.Contains("different times"));
    }

    [Fact]
    public async Task H13_the_firmware_of_a_running_guest_is_read_before_its_disks_are_copied()
    {
        var guest = await world.AddGuestAsync("vm", 0);
        await world.TryStartAsync(guest);
        var request = world.Nightly("mon");

        await world.BackUpAsync(request with
        {
            CopyExport = async (export, _, writer, path, _, stop) =>
            {
                await world.WriteAsync(guest);
                return await ModelQemu.CopyAsync(export.Disk, writer, path, stop);
            },
        });

        await world.RestoreAsync("vm", "copy");
        await world.AssertReadsAsync("copy", 1, 1);
    }

    [Fact]
    public async Task A_node_that_cannot_send_a_backup_is_named_as_too_old_and_nothing_is_published()
    {
        await world.TryStartAsync(await world.AddGuestAsync("vm", 0));

        // The SPM's tasks have no such route, like the guests' tasks on a node of the last release.
        var outcome = await world.TryBackUpAsync(world.Manual("mon", "vm") with
        {
            CopyExport = (export, openBase, writer, path, progress, stop) =>
                BackupCopy.WriteAsync(export with { Task = "other" }, openBase, writer, path, progress, stop),
        });

        Assert.Contains("is too old to send one", Assert.Single(outcome.Failures).Message);
        Assert.Empty(world.Catalog.All);
    }

    [Theory]
    [InlineData("a disk is corrupt")]
    [InlineData("a domain is silent")]
    public async Task H14_after_a_failure_the_other_disks_are_saved_without_an_archive_and_the_last_archive_stays(string failure)
    {
        var guest = await world.AddGuestAsync("vm", 0, 1);
        await world.BackUpAsync(world.Nightly("mon"));
        await world.WriteAsync(guest);
        var command = new TestCommand(world.Nodes);
        if (failure == "a disk is corrupt")
        {
            world.Content.Unreadable.Add((await world.TopsAsync())[guest.Disks["vdb"]].Top.Volume);
        }
        else
        {
            world.Nodes[1].Intercept = request => request is GetDomainRequest ? throw Refusal.Unavailable("no storage.") : null;
        }

        var outcome = await world.TryBackUpAsync(world.Nightly("tue") with { Keep = 1, FullEvery = 1 }, command.Context);

        world.Nodes[1].Intercept = _ => null;
        Assert.Single(outcome.Failures);
        Assert.Equal("vm-0", Assert.Single(outcome.Written).Alias);
        Assert.Contains(command.Notes, note => note.Contains("has no archive"));
        await world.VerifyAsync();
        await world.RestoreAsync("vm", "copy");
        await world.AssertReadsAsync("copy", 1, 1, 1);
    }

    [Fact]
    public async Task H14_verify_reports_an_archive_whose_disk_has_lost_its_backup()
    {
        await world.AddGuestAsync("vm", 0, 1);
        await world.BackUpAsync(world.Nightly("mon"));
        Array.ForEach(Directory.GetFiles($"{world.Backups}/mon", "vm-1-*"), File.Delete);

        await Assert.ThrowsAsync<Refusal>(world.VerifyAsync);

        Assert.Contains("vdb cannot be restored", Assert.Single(await world.Inspect().GuestsAsync(readsData: false)).Problem);
    }

    [Fact]
    public async Task Two_guests_of_one_name_keep_their_own_archives()
    {
        await world.AddGuestAsync("web", 0);
        var second = await world.AddGuestAsync("web", 1);
        await world.BackUpAsync(world.Nightly("mon"));

        var refused = await Assert.ThrowsAsync<Refusal>(() => world.RestoreAsync("web", "copy"));

        Assert.Contains($"{second.Uuid}", refused.Message);
        await world.RestoreAsync($"{second.Uuid}", "copy");
        await world.AssertReadsAsync("copy", 2, 2);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task R52_the_archive_of_a_guest_on_a_branch_finds_the_disk_by_its_id(bool deniesUsers)
    {
        var (original, node) = (await world.AddGuestAsync("vm", 0), world.Nodes[0]);
        await node.AskAsync(new VolumeChange.CreateSnapshot("monday") { Volume = "vm-0" });
        var branch = await node.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 0, "cow", "trial", Parent: "vm-0@monday"));
        var lab = await world.AddGuestAsync("lab");
        lab.Disks["vda"] = branch.Disk!;
        await world.WriteAsync(lab);
        await world.WriteAsync(original);
        world.DeniesUsers = deniesUsers;

        await world.BackUpAsync(world.Nightly("mon"));

        await world.RestoreAsync("lab", "lab2");
        await world.RestoreAsync("vm", "vm2");
        await world.AssertReadsAsync("lab2", 3, 3);
        await world.AssertReadsAsync("vm2", 4, 4);
    }

    [Fact]
    public async Task A_backup_of_one_disk_refers_to_the_newest_backup_of_the_other_and_the_restore_warns()
    {
        var guest = await world.AddGuestAsync("vm", 0, 0);
        await world.BackUpAsync(world.Manual("mon", null, "vm-0"), domain: 0);
        await world.WriteAsync(guest);
        await world.BackUpAsync(world.Manual("mon", null, "vm-1"), domain: 0);

        await world.RestoreAsync("vm", "copy");

        await world.AssertReadsAsync("copy", 1, 2, 2);
        Assert.Contains(world.Notes, note => note.Contains("different times"));
    }

    [Fact]
    public async Task A_backup_names_an_excluded_disk_and_firmware_that_it_lacks()
    {
        await world.AddGuestAsync("vm", 0, 0);
        world.ExportWarnings.Add("its TPM cannot be located");

        await world.BackUpAsync(world.Nightly("mon") with { Excluded = ["vm-1"] });

        Assert.Contains(world.Notes, note => note.Contains("vdb of guest 'vm' was not saved"));
        Assert.Contains("warning: its TPM cannot be located", world.Notes);
    }

    [Fact]
    public async Task A_disk_that_gets_a_snapshot_during_the_run_is_saved_with_its_new_top()
    {
        var guest = await world.AddGuestAsync("vm", 0);
        var command = new TestCommand(world.Nodes);
        command.BeforeRequest = async () =>
        {
            if (guest.Firmware == 1 && command.Sent.Contains("POST /v1/backups"))
            {
                await world.Nodes[0].AskAsync(new VolumeChange.CreateSnapshot("monday") { Volume = "vm-0" });
                await world.WriteAsync(guest);
            }
        };

        await world.BackUpAsync(world.Nightly("mon"), command.Context);

        await world.RestoreAsync("vm", "copy");
        await world.AssertReadsAsync("copy", 2, 2);
    }

    [Fact]
    public async Task A_renamed_disk_continues_its_chain_which_is_kept_and_restored()
    {
        var guest = await world.AddGuestAsync("vm", 0);
        await world.BackUpAsync(world.Nightly("mon"));
        await world.Nodes[0].AskAsync(new VolumeChange.Rename("shop") { Volume = "vm-0" });
        await world.WriteAsync(guest);

        await world.BackUpAsync(world.Nightly("tue") with { Keep = 1 });

        Assert.Equal(["vm-0", "shop"], world.Catalog.ChainOf(world.Catalog.All[0]).Select(one => one.Manifest.Alias));
        await world.RestoreAsync("vm", "copy");
        Assert.Equal(await world.ReadAsync("vm"), await world.ReadAsync("copy"));
    }

    [Fact]
    public async Task A_renamed_disk_keeps_its_series_and_its_metric_until_it_is_excluded()
    {
        await world.AddGuestAsync("vm", 0);
        var node = world.Nodes[0];
        using var meter = new Meter("test");
        node.Backups = new BackupAges(Directory.CreateDirectory(world.At("state")).FullName, Guid.Empty, meter, TimeProvider.System);
        async Task<string> MeasuredAsync() =>
            string.Concat(node.Backups.Record(new(null, false), await node.VolumesAsync()).Select(one => one.Disk));
        await world.BackUpAsync(world.Nightly("mon"));
        await node.AskAsync(new VolumeChange.Rename("shop") { Volume = "vm-0" });

        var outcome = await world.TryBackUpAsync(world.Nightly("tue") with { Keep = 1, FullEvery = 1 });

        Assert.Single(outcome.Written);
        Assert.Equal((false, "shop"), (Directory.Exists($"{world.Backups}/mon"), await MeasuredAsync()));
        await world.BackUpAsync(world.Nightly("wed") with { Excluded = ["sh*"] });
        Assert.Equal((false, ""), (Directory.Exists($"{world.Backups}/wed"), await MeasuredAsync()));
    }

    [Fact]
    public async Task A_damaged_archive_goes_with_the_last_backup_of_its_folder()
    {
        await world.AddGuestAsync("vm", 0, 1);
        await world.BackUpAsync(world.Nightly("mon"));
        await File.WriteAllTextAsync(ArchiveFolder.PathOf($"{world.Backups}/mon", "vm"), "torn", TestContext.Current.CancellationToken);

        await world.BackUpAsync(world.Nightly("tue") with { Keep = 1, FullEvery = 1 });

        Assert.False(Directory.Exists($"{world.Backups}/mon"));
    }
}

using System.Diagnostics;
using System.Diagnostics.Metrics;
using OvirtSpm.Contracts;
using OvirtSpm.Guests;
using OvirtSpm.Linux.Processes;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Web;

public sealed class BackupAgesTests : IDisposable
{
    readonly string state = Directory.CreateTempSubdirectory("spm-ages-").FullName;
    readonly Meter meter = new("backup ages");

    public void Dispose()
    {
        meter.Dispose();
        Directory.Delete(state, recursive: true);
    }

    [Theory]
    [InlineData(false, false, true)]
    [InlineData(false, true, null)]
    [InlineData(true, false, null)]
    public void An_attempt_is_not_a_backup_until_one_has_succeeded(bool first, bool second, bool? neverSucceeded)
    {
        var disk = new VolumeReply("v", "i", null, "leaf", "db", "cow", "sparse", 1, 2, 3, 1, "ready", [], []);
        var ages = new BackupAges(state, Guid.Empty, meter, TimeProvider.System);
        Assert.Empty(ages.Ages);
        ages.Record(new BackupReport([BackedUpDisk.Of(disk)], first), [disk]);
        ages.Record(new BackupReport([BackedUpDisk.Of(disk)], second), [disk]);
        Assert.Equal(neverSucceeded, Assert.Single(ages.Ages).NeverSucceeded);
        Assert.Equal(ages.Ages, new BackupAges(state, Guid.Empty, meter, TimeProvider.System).Ages);
    }

    [Fact]
    public void The_failure_of_a_job_that_was_given_up_can_be_forgotten()
    {
        var ages = new BackupAges(state, Guid.Empty, meter, TimeProvider.System);
        var former = new BackupRunReply("--all", "/former");
        ages.Record(former);
        ages.Record(former with { Error = "not mounted" });
        ages.Record(former with { Directory = "/backup" });

        ages.Record(new BackupReport(Disks: null, Succeeded: false, Excluded: true), []);

        Assert.Equal("/backup", Assert.Single(new BackupAges(state, Guid.Empty, meter, TimeProvider.System).Runs).Directory);
    }

    [Fact]
    public void A_failed_job_is_kept_until_it_succeeds_and_a_mistyped_one_until_any_does()
    {
        var ages = new BackupAges(state, Guid.Empty, meter, TimeProvider.System);
        var (nightly, offsite) = (new BackupRunReply("--all", "/backup"), new BackupRunReply("--all", "/offsite"));
        ages.Record(offsite);
        ages.Record(offsite with { Error = "not mounted" });
        ages.Record(nightly with { Directory = "/bakcup", Error = "does not exist" });

        ages.Record(nightly);

        var restarted = new BackupAges(state, Guid.Empty, meter, TimeProvider.System);
        Assert.Equal([("/backup", null), ("/offsite", "not mounted")], restarted.Runs.Select(run => (run.Directory, run.Error)));
        Assert.All(restarted.Record(offsite), run => Assert.Null(run.Error));
    }

    [Fact]
    public async Task A_run_whose_process_is_gone_has_failed_even_if_the_node_was_restarted()
    {
        var ages = new BackupAges(state, Guid.Empty, meter, TimeProvider.System);
        ages.Record(new BackupRunReply("--all", "/backup", ["tmp-*"]));
        using var command = Process.Start("sleep", "600");
        ages.Begin(new BackupStart("--all", "/backup", $"{ProcessIdentity.Of(command.Id)} {OwnDirectory.BootId()}"));
        Assert.Null(Assert.Single(ages.Runs).Error);

        await command.KillAsync();

        var failed = Assert.Single(new BackupAges(state, Guid.Empty, meter, TimeProvider.System).Runs);
        Assert.Contains("has reported no result", failed.Error);
        Assert.Equal(["tmp-*"], failed.Excluded!);
    }

    [Fact]
    public void A_run_on_another_machine_has_failed_once_it_is_overdue()
    {
        var clock = new ManualClock();
        var ages = new BackupAges(state, Guid.Empty, meter, clock);
        ages.Begin(new BackupStart("db", "/backup", "1 1 another-boot"));
        clock.Pass(TimeSpan.FromHours(35));
        Assert.Empty(ages.Runs);

        clock.Pass(TimeSpan.FromHours(2));
        Assert.Contains("has not completed", Assert.Single(ages.Runs).Error);
    }

    [Fact]
    public void An_older_backup_in_another_directory_does_not_replace_a_newer_one()
    {
        var disk = new VolumeReply("v", "i", null, "leaf", "db", "cow", "sparse", 1, 2, 3, 1, "ready", [], []);
        var ages = new BackupAges(state, Guid.Empty, meter, new ManualClock());
        var own = Assert.Single(ages.Record(new BackupReport([BackedUpDisk.Of(disk)], Succeeded: true), [disk]));

        Assert.Equal([own], ages.Record(new BackupReport([own.Disk], Succeeded: false, own.Since.AddDays(-6)), [disk]));
    }

    [Fact]
    public void A_backup_of_one_disk_does_not_hide_a_nightly_backup_that_has_never_worked()
    {
        var ages = new BackupAges(state, Guid.Empty, meter, TimeProvider.System);
        ages.Record(new BackupRunReply("--all", "/backup", Error: "does not exist"));

        Assert.Contains(ages.Record(new BackupRunReply("db", "/other")), run => run.Error == "does not exist");
    }
}

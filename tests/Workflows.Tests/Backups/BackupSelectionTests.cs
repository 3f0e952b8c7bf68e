using OvirtSpm.Guests.Runs;
using OvirtSpm.Workflows.Backups;
using static OvirtSpm.Workflows.Tests.Backups.Samples;

namespace OvirtSpm.Workflows.Tests.Backups;

public sealed class BackupSelectionTests
{
    static readonly VolumeReply db = Disk(1, "db"), data = Disk(2, "data");

    [Theory]
    [InlineData("written here", null)]
    [InlineData("waits for its LUN", null)]
    [InlineData("stopped guest", null)]
    [InlineData("backed up here", null)]
    [InlineData("renamed and snapshotted", null)]
    [InlineData("other host is late", null)]
    [InlineData("other host's clock is ahead", null)]
    [InlineData("other host is down", null)]
    [InlineData("excluded by name", "--exclude")]
    [InlineData("excluded by guest", "--exclude")]
    [InlineData("excluded by id", "--exclude")]
    [InlineData("template", "template")]
    [InlineData("tree", "container tree")]
    [InlineData("active elsewhere", "active on host2")]
    [InlineData("active elsewhere and late", "active on host2, overdue")]
    [InlineData("unused", "no guest on this host, and no earlier backup")]
    [InlineData("read by a guest", "no guest on this host, and no earlier backup")]
    [InlineData("guest of another host", "no guest on this host, and no earlier backup")]
    [InlineData("manual backup", "no guest on this host, and no earlier backup")]
    [InlineData("backed up elsewhere", "backed up by host2")]
    public void A_disk_is_chosen_or_skipped_with_its_reason(string state, string? expected)
    {
        var disk = state switch
        {
            "template" => db with { Role = "template", Part = VolumePart.Template },
            "tree" => db with { Format = "tree" },
            "written here" => ActiveOn(db, Here, 1),
            "waits for its LUN" => ActiveOn(db, Here, 1),
            "active elsewhere" or "active elsewhere and late" => ActiveOn(db, Other, 2),
            "renamed and snapshotted" => db with { Alias = "shop", Volume = Id(50) },
            _ => db,
        };
        var last = state switch
        {
            "backed up here" or "renamed and snapshotted" => Manifest(db),
            "manual backup" => Manifest(db) with { Number = null },
            "backed up elsewhere" or "active elsewhere" => Manifest(db) with { Host = Other },
            "other host is late" or "active elsewhere and late" => Manifest(db, hoursAgo: 31) with { Host = Other },
            "other host's clock is ahead" => Manifest(db, hoursAgo: -2) with { Host = Other },
            "other host is down" => Manifest(db) with { Host = "host3" },
            _ => null,
        };
        var domain = Survey("main", disk);
        domain = state switch
        {
            "written here" => domain with { Status = domain.Status with { Active = [new(db.Volume, false, "", 0, 0, 0, 0)] } },
            "stopped guest" or "excluded by guest" => domain with { Guests = [Guest(1, "vm", db)] },
            "guest of another host" => domain with { Guests = [Guest(1, "vm", db) with { Host = Other }] },
            "read by a guest" => domain with { Guests = [Guest(1, "vm") with { Disks = [new("sda", true, db.Volume)] }] },
            _ => domain,
        };
        string[] excluded = state switch
        {
            "excluded by name" => ["d*"], "excluded by guest" => ["vm"], "excluded by id" => [Id(1)], _ => [],
        };

        var selection = BackupSelection.OfHost([domain], new(last is null ? [] : [Stored(last)]), [.. excluded, "typo"], Now);

        Assert.Equal(expected, selection.Skipped.Select(one => one.IsOverdue ? $"{one.Why}, overdue" : one.Why).SingleOrDefault());
        Assert.Equal(expected is null ? 1 : 0, selection.Chosen.Count);
        Assert.Equal(["typo"], selection.Unmatched);
    }

    [Fact]
    public void R52_a_branch_is_not_chosen_for_the_guest_or_the_backups_of_its_original()
    {
        var branch = Disk(2, "trial") with { Image = db.Image };
        var domain = Survey("main", db with { Alias = "shop", Volume = Id(50) }, branch);

        var selection = BackupSelection.OfHost([domain], new([Stored(Manifest(db))]), [], Now);

        Assert.Equal("shop", Assert.Single(selection.Chosen).Name);
        Assert.Equal("trial", Assert.Single(selection.Skipped).Disk.Name);
    }

    [Fact]
    public void H13_a_guest_is_one_group_across_domains_even_if_another_host_saved_one_of_its_disks()
    {
        DomainSurvey[] domains =
        [
            Survey("main", db, Disk(3, "web")) with { Guests = [Guest(1, "vm", db), Guest(2, "vm", Disk(3, "web"))] },
            Survey("nas", data) with { Guests = [Guest(1, "vm", data)] },
        ];

        var selection = BackupSelection.OfHost(domains, new([Stored(Manifest(data) with { Host = Other })]), [], Now);

        Assert.Equal(["db data", "web"], selection.Groups().Select(group => string.Join(' ', group.Select(disk => disk.Name))).Order());
    }

    [Fact]
    public void Two_guests_that_share_a_disk_are_one_group()
    {
        var last = Disk(3, "shared");
        var domain = Survey("main", db, data, last) with { Guests = [Guest(1, "one", db, last), Guest(2, "two", data, last)] };

        Assert.Equal(3, Assert.Single(BackupSelection.OfHost([domain], new([]), [], Now).Groups()).Count);
    }

    [Fact]
    public void Clones_with_one_name_and_image_are_twins()
    {
        var twin = Disk(2, "db") with { Image = db.Image };
        var domain = Survey("main", db, twin, Disk(3, "web")) with { Guests = [Guest(1, "vm", db, Disk(3, "web"))] };

        Assert.Equal(db, Assert.Single(BackupSelection.OfHost([domain], new([]), [], Now).Twins()).Top);
    }

    [Theory]
    [InlineData(true, "returned")]
    [InlineData(false, "returned main")]
    public void Of_two_disks_with_one_id_only_the_one_in_use_is_saved(bool isRunning, string leftOut)
    {
        var main = Survey("main", db) with { Guests = [Guest(1, "vm", db)] };
        if (isRunning)
        {
            main = main with
            {
                Status = main.Status with { Active = [new(db.Volume, ReadOnly: false, "", 0, 0, 0, 0)] },
                Watched = [new("vm", "", "watching", [new(db.Volume, "", 0, null, null, 0, null, null, [])])],
            };
        }
        DomainSurvey[] both = [Survey("returned", db), main];

        var selection = BackupSelection.OfHost(both, new([Stored(Manifest(db))]), [], Now);

        Assert.Equal(leftOut.Split(' '), selection.Doubles(both).Select(pair => pair.Disk.Domain.Node.Name));
        Assert.Single(BackupSelection.OfHost(both[..1], new([Stored(Manifest(db))]), [], Now).Doubles(both));
    }

    [Fact]
    public void A_disk_that_had_a_double_is_left_out_while_a_domain_is_silent_until_it_is_seen_alone()
    {
        var folder = Directory.CreateTempSubdirectory("spm-doubles-");
        var marks = new DoubleMarks(folder.FullName);
        DomainSurvey[] main = [Survey("main", db) with { Guests = [Guest(1, "vm", db)] }];
        var selection = BackupSelection.OfHost(main, new([]), [], Now);
        marks.Add(Guid.Parse(db.Image));

        Assert.Empty(selection.Doubtful([.. main, Survey("returned", db)], isComplete: true, marks));
        Assert.Single(selection.Doubtful(main, isComplete: false, marks));
        Assert.Empty(selection.Doubtful(main, isComplete: true, marks));
        Assert.Empty(selection.Doubtful(main, isComplete: false, marks));
        folder.Delete();
    }

    [Fact]
    public void A_running_guest_includes_its_disk_in_a_domain_that_watches_no_guest()
    {
        DomainSurvey Running(string name, VolumeReply disk)
        {
            var domain = Survey(name, disk);
            var status = domain.Status with { Active = [new(disk.Volume, false, "", 0, 0, 0, 0)] };
            return domain with { Status = status, Guests = [Guest(1, "vm", disk)] };
        }

        var shared = Running("main", db) with { Watched = [new("vm", "", "running", [new(db.Volume, "quiet", 0, 0, 0, 0, 0, "", [])])] };

        Assert.Equal(["db", "data"], BackupSelection.OfGuest([shared, Running("fast", data)], "vm").Chosen.Select(disk => disk.Name));

        var inactive = Running("fast", data) with { Status = shared.Status with { Kind = "btrfs", Active = [] } };
        Assert.Equal(["db", "data"], BackupSelection.OfGuest([shared, inactive], "vm").Chosen.Select(disk => disk.Name));
    }

    [Fact]
    public void H14_another_host_saves_a_guest_only_if_it_has_the_domains_of_all_its_disks()
    {
        var whole = Guest(1, "vm", db);
        var unattached = whole with { Disks = [.. whole.Disks, new("vdx", ReadOnly: false, Volume: null)] };
        void Require(GuestUserReply guest) => GuestHost.RequireAllDisks([Survey("main", db) with { Guests = [guest] }], "vm");

        Require(whole);
        Assert.Contains("this host: vdx.", Assert.Throws<Refusal>(() => Require(unattached)).Message);
        Assert.Contains("this host: vdy.", Assert.Throws<Refusal>(() => Require(whole with { LocalDisks = ["vdy"] })).Message);
    }

    [Theory]
    [InlineData("vm", "is active on host2")]
    [InlineData("typo", "has no guest 'typo'")]
    public void A_guest_that_is_unknown_or_runs_elsewhere_is_refused(string name, string expected)
    {
        var domain = Survey("main", ActiveOn(db, Other, 2)) with { Guests = [Guest(1, "vm", db)] };

        Assert.Contains(expected, Assert.Throws<Refusal>(() => BackupSelection.OfGuest([domain], name)).Message);
    }

    [Theory]
    [InlineData("file", "dead", true)]
    [InlineData("file", "free", false)]
    [InlineData("block", "dead", false)]
    public void F2_only_in_a_directory_does_the_disk_of_a_dead_host_count_as_stopped(string kind, string state, bool isStopped)
    {
        var status = Survey("main", db).Status with { Kind = kind };
        HostReply[] hosts = [new(2, Other, state, 1, "url", "hsm", 600, null, "1.5.0", 0, Maintenance: false)];

        var disk = Assert.Single(OvirtSpm.Workflows.Domains.DeadUsers.Remove([ActiveOn(db, Other, 2)], status, hosts));

        Assert.Equal((isStopped, isStopped), (disk.ActiveOn is [], DiskSummary.HostsOf(disk) is []));
    }

    static VolumeReply ActiveOn(VolumeReply volume, string host, int hostId) =>
        volume with { ActiveOn = [$"{host} (host id {hostId})"], ActiveHosts = [new(host, hostId, ActiveHost.Write)] };
}

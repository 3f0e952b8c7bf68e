using OvirtSpm.Guests.Tests.Model;

namespace OvirtSpm.Guests.Tests.Restarts;

/// <summary>What becomes of a guest in each kind of failure. The I/O timeout is 1 s.</summary>
public sealed class RestartTests
{
    [Fact]
    public void The_guest_of_a_host_that_is_off_restarts_on_the_other_one_and_an_event_says_why()
    {
        using var model = new RestartModel();

        model.Home.PowerOff();
        model.Pass(8);

        Assert.Equal(["host1"], model.RunsOn);
        Assert.Equal(["host2"], model.Fenced);
        Assert.Equal(
            ["guest 'vm' was restarted on 'host1' after a failure of 'host2' (attempt 1 of 3)"],
            model.World.Events.Of(EventKind.GuestRestarted));
        Assert.Empty(model.Warnings(ProblemCode.GuestInterrupted));
    }

    [Fact]
    public void R59_the_guest_of_a_host_that_is_proven_off_restarts_without_a_switch()
    {
        using var model = new RestartModel(prepare: world => world.Power!.IsWatched = true);

        model.Home.PowerOff();
        model.Pass(10);

        Assert.Equal(["host1"], model.RunsOn);
        Assert.True(model.Site.WasFenced(model.Home));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void R59_a_host_that_dies_after_its_node_was_stopped_is_only_reported_with_its_guest(bool isMarked)
    {
        using var model = new RestartModel(isMarked, prepare: world => world.Power!.IsWatched = true);
        model.Home.StopNodeCleanly();
        model.Pass(60);
        Assert.Empty(model.Warnings(ProblemCode.GuestInterrupted));

        model.Home.PowerOff();
        model.Pass(60);

        Assert.False(model.Site.WasFenced(model.Home));
        Assert.Contains("'spm host confirm-dead host2'", model.WhyDown());
        Assert.Contains(model.Other.Service!.Status().Ranked!, one => one is { Code: ProblemCode.HostLostWithDisks, HostId: 2 });
    }

    [Fact]
    public void The_guest_of_the_SPM_is_restarted_by_its_successor()
    {
        using var model = new RestartModel();
        model.Site.Stop(model.Home);
        model.Start(model.Other);

        model.Other.PowerOff();
        model.Pass(30);

        Assert.Equal(["host2"], model.RunsOn);
        Assert.Empty(model.Home.ServiceLog);
    }

    [Fact]
    public void An_unreadable_record_is_reported_while_it_lasts_and_stops_no_other_restart()
    {
        using var model = new RestartModel();
        var xml = $"<domain><name>web</name><uuid>{new Guid(7, 0, 0, new byte[8])}</uuid><os/>"
            + $"<devices>{Model.GuestSite.DiskXml("vda", Model.GuestSite.Disks[1])}</devices></domain>";
        xml = $"{model.Site.Render(model.Home, DataPath.Disks.DomainXml.Parse(xml)).Root}";
        model.Other.LoseRecord(model.Site.Step(model.Home, new Register("web", xml)).Guest!.Volume);
        IEnumerable<WarningReply> Failures() => model.Other.Service!.Status().Ranked!.Where(one => one.Code == ProblemCode.ServiceFailed);

        model.Home.PowerOff();
        model.Pass(20);
        Assert.Equal(["host1"], model.RunsOn);
        Assert.Contains("guest 'web' would not be restarted", Assert.Single(Failures()).Text);

        var shown = model.Await(model.Other, node => node.Definitions!.ShowAsync());
        Assert.Equal([("vm", null), ("web", GuestStates.Unknown)], shown.Select(guest => (guest.Name, guest.Standing)));

        model.Pass(900);
        Assert.Single(Failures());
        Assert.Single(model.Other.ServiceLog, line => line.Contains("'restarting guests'", StringComparison.Ordinal));

        model.Other.RegainSectors();
        model.Pass(35);
        Assert.Empty(Failures());
    }

    [Fact]
    public void A_host_that_hangs_is_fenced_only_once_its_host_id_has_expired()
    {
        using var model = new RestartModel();

        model.Home.StopNode();
        model.Home.IsCutOff = true;
        model.Pass(6);
        Assert.Empty(model.Fenced);
        model.Pass(10);

        Assert.Equal(["host1"], model.RunsOn);
    }

    [Fact]
    public void A_host_that_dies_long_after_its_node_has_crashed_is_noticed_in_the_next_survey()
    {
        using var model = new RestartModel();
        model.Home.StopNode();
        model.Pass(240);

        model.Home.PowerOff();
        model.Pass(20);

        Assert.Equal(["host1"], model.RunsOn);
    }

    [Fact]
    public void A_host_that_reboots_gets_its_guest_back_without_a_fence()
    {
        using var model = new RestartModel();

        model.Home.PowerOff();
        model.Home.PowerOn();
        model.Pass(40);

        Assert.Equal(["host2"], model.RunsOn);
        Assert.Empty(model.Fenced);
    }

    [Fact]
    public void An_unmarked_guest_stays_off_and_is_reported_until_it_is_started()
    {
        using var model = new RestartModel(isMarked: false);

        model.Home.PowerOff();
        model.Pass(60);
        Assert.Empty(model.Fenced);
        model.Home.PowerOn();
        model.Pass(60);
        Assert.Empty(model.RunsOn);
        Assert.Contains("'spm guest start vm'", model.WhyDown());

        model.Start(model.Home);
        model.Pass(20);
        Assert.Empty(model.Warnings(ProblemCode.GuestInterrupted));
    }

    [Fact]
    public void Without_an_answer_of_the_controller_the_guest_waits_for_the_advised_confirmation()
    {
        using var model = new RestartModel();
        model.World.Power!.IsReachable = false;

        model.Home.PowerOff();
        model.Pass(30);
        Assert.Contains("'spm host confirm-dead host2'", model.WhyDown());
        Assert.Equal(WarningReply.Bad, model.Warnings(ProblemCode.GuestInterrupted)[0].Level);
        model.World.Await(model.Other.CallAsync(node => node.Hosts.ConfirmDeadAsync("host2", new("host2"))));
        model.Pass(5);

        Assert.Equal(["host1"], model.RunsOn);
        Assert.Single(model.Site.Stored()!.Restarts!);
    }

    [Fact]
    public void Whether_the_host_of_the_SPM_can_be_fenced_depends_on_the_other_hosts()
    {
        using var model = new RestartModel();
        model.Site.Stop(model.Home);
        model.Start(model.Other);
        model.Pass(20);
        Assert.Empty(model.Warnings(ProblemCode.RestartUnready));

        model.World.Power!.Uncovered.Add("host1");
        model.Pass(20);

        Assert.Contains("'host1' failed: on 'host2', a fence agent", Assert.Single(model.Warnings(ProblemCode.RestartUnready)).Text);
    }

    [Fact]
    public void A_start_that_hangs_does_not_stop_the_rounds_and_is_reported()
    {
        using var model = new RestartModel();
        var release = new TaskCompletionSource();
        model.BeforeHook = _ => release.Task;

        model.Home.PowerOff();
        model.Pass(30);
        Assert.Equal("guest 'vm' is being restarted on 'host1'", model.WhyDown());
        release.SetResult();
        model.Pass(10);

        Assert.Equal(["host2", "host1"], model.Starts);
        Assert.Empty(model.Warnings(ProblemCode.GuestInterrupted));
    }

    [Fact]
    public void A_failed_start_leaves_the_guest_interrupted_on_its_former_host()
    {
        using var model = new RestartModel(isMarked: false);
        var before = model.Site.Stored()!;
        model.Home.PowerOff();
        model.Pass(10);

        model.StartsFail = true;
        Assert.Throws<Refusal>(() => model.Start(model.Other));

        var after = model.Site.Stored()!;
        Assert.Equal((true, "host2", before.Run), (after.IsRunning, after.Host, after.Run));
        model.StartsFail = false;
        model.Start(model.Other);
        model.Site.Stop(model.Other);
        Assert.Equal((false, "host1"), (model.Site.Stored()!.IsRunning, model.Site.Stored()!.Host));
    }

    [Fact]
    public void The_mark_changes_from_any_host_keeps_the_revision_and_outlasts_a_registration()
    {
        using var model = new RestartModel();
        var revision = model.Site.Stored()!.Revision;
        model.Other.Libvirt.IsReachable = false;

        Assert.Equal((null, revision), (model.Mark(model.Other, false).Restart, model.Site.Stored()!.Revision));
        Assert.Null(model.Site.Step(model.Home, new Register("vm")).Guest!.Restart);
        Assert.True(model.Mark(model.Other, true).Restart);
        var withoutMark = GuestSite.Xml("edited", GuestSite.Disks[0]);

        Assert.True(model.Site.Step(model.Home, new Register("vm", withoutMark)).Guest!.Restart);
    }

    [Theory]
    [InlineData("split")]
    [InlineData("node")]
    [InlineData("upgrade")]
    [InlineData("array")]
    public void H20_no_host_is_fenced_while_its_guests_may_run(string failure)
    {
        using var model = new RestartModel();
        var (home, other) = (model.Home, model.Other);

        home.IsCutOff = failure == "split";
        home.HasLostStorage = other.HasLostStorage = failure == "array";
        if (failure is "node" or "upgrade")
        {
            home.StopNode();
        }
        if (failure == "upgrade")
        {
            home.Start();
        }
        model.Pass(60);
        // The paths of the guest's host return last.
        other.HasLostStorage = false;
        model.Pass(failure == "array" ? 500 : 60);
        home.HasLostStorage = false;
        model.Pass(30);

        Assert.Empty(model.Fenced);
        Assert.Equal(["host2"], model.Starts);
        Assert.Empty(model.Warnings(ProblemCode.GuestInterrupted));
        Assert.Empty(home.ServiceLog.Concat(other.ServiceLog));
    }

    [Fact]
    public void H20_a_host_that_renews_in_another_domain_is_not_fenced()
    {
        using var model = new RestartModel();
        model.Other.OtherDomain = step => new(Names: step is Renewing ? ["host2"] : null);

        (model.Home.IsCutOff, model.Home.HasLostStorage) = (true, true);
        model.Pass(60);

        Assert.Empty(model.Fenced);
    }

    [Fact]
    public void H20_a_host_in_maintenance_is_not_fenced()
    {
        using var model = new RestartModel();
        model.SetMaintenance(model.Home);

        model.Home.PowerOff();
        model.Pass(60);

        Assert.Empty(model.Fenced);
        Assert.Contains("maintenance mode. If that host has failed, run 'spm host fence host2'", model.WhyDown());
    }
}

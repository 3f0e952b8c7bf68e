using OvirtSpm.Guests.Tests.Model;

namespace OvirtSpm.Guests.Tests.Restarts;

/// <summary>What the pool wants of a guest after each kind of end.</summary>
public sealed class WantedStateTests
{
    [Theory]
    [InlineData("shutdown")]
    [InlineData("destroyed")]
    [InlineData("saved")]
    public void A_guest_that_was_stopped_through_libvirt_stays_off_without_a_warning(string reason)
    {
        using var model = new RestartModel();

        model.End(model.Home, reason);
        model.Pass(700);

        Assert.Empty(model.RunsOn);
        Assert.Empty(model.Warnings(ProblemCode.GuestInterrupted));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_crash_is_an_event_and_restarts_only_a_marked_guest(bool isMarked)
    {
        using var model = new RestartModel(isMarked);

        model.End(model.Home, "crashed");
        model.Pass(8);
        Assert.Empty(model.RunsOn);
        model.Pass(20);

        Assert.Equal(["the QEMU of guest 'vm' has crashed on 'host2'"], model.World.Events.Of(EventKind.GuestCrashed));
        Assert.Equal(isMarked ? ["host2"] : [], model.RunsOn);
        Assert.Equal(isMarked ? 0 : 1, model.Warnings(ProblemCode.GuestInterrupted).Count);
    }

    [Fact]
    public void H29_an_end_without_a_reason_is_reported_and_starts_nothing()
    {
        using var model = new RestartModel();

        model.End(model.Home, reason: null);
        model.Pass(700);

        Assert.Empty(model.RunsOn);
        Assert.Contains("for an unknown reason. Start it with 'spm guest start vm'. If it should stay off, run", model.WhyDown());
        model.Stop(model.Other);
        model.Pass(5);
        Assert.Empty(model.Warnings(ProblemCode.GuestInterrupted));
    }

    [Theory]
    [InlineData("shutdown", false)]
    [InlineData("crashed", true)]
    public void H29_an_end_while_the_node_is_down_keeps_its_reason(string reason, bool isRestarted)
    {
        using var model = new RestartModel();
        model.Home.StopNode();
        model.End(model.Home, reason);
        model.Pass(120);

        model.Home.Start();
        model.Pass(120);

        Assert.Equal(isRestarted ? ["host2"] : [], model.RunsOn);
        Assert.Empty(model.Warnings(ProblemCode.GuestInterrupted));
    }

    [Theory]
    [InlineData("destroyed", false)]
    [InlineData("crashed", true)]
    public void H30_only_the_source_of_a_migration_records_how_the_guest_has_ended(string reason, bool isRestarted)
    {
        using var model = new RestartModel();
        model.BeginMigration(model.Home, model.Other);

        model.End(model.Home, reason);
        model.End(model.Other, "crashed");
        model.Pass(120);

        Assert.Equal(isRestarted ? ["host2"] : [], model.RunsOn);
        Assert.Equal(isRestarted ? 1 : 0, model.World.Events.Of(EventKind.GuestCrashed).Count);
        Assert.Empty(model.Warnings(ProblemCode.GuestInterrupted));
    }

    [Fact]
    public void H30_a_failed_destination_leaves_the_run_to_the_source()
    {
        using var model = new RestartModel();
        model.BeginMigration(model.Home, model.Other);

        model.End(model.Other, "crashed");
        model.Pass(3);

        Assert.Equal((true, null, "host2"), (model.Site.Stored()!.IsRunning, model.Site.Stored()!.Down, model.Site.Stored()!.Host));
        Assert.Empty(model.World.Events.Of(EventKind.GuestCrashed));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void After_a_shutdown_of_all_hosts_only_a_marked_guest_returns_and_uses_no_attempt(bool isMarked)
    {
        using var model = new RestartModel(isMarked);
        model.ShutDown(model.Home);
        model.ShutDown(model.Other);

        model.Other.PowerOn();
        model.Pass(120);
        Assert.Empty(model.RunsOn);
        model.Home.PowerOn();
        model.Pass(60);

        Assert.Equal(isMarked ? ["host2"] : [], model.RunsOn);
        Assert.Null(model.Site.Stored()!.Restarts);
        Assert.Empty(model.Warnings(ProblemCode.GuestInterrupted));
    }

    [Theory]
    [InlineData("shutdown", true)]
    [InlineData("saved", false)]
    public void H21_a_guest_leaves_a_host_that_stays_off_after_ten_minutes_unless_it_was_saved(string reason, bool leaves)
    {
        using var model = new RestartModel();

        model.ShutDown(model.Home, reason);
        model.Pass(570);
        Assert.Contains("'host2' gets 10 minutes to boot", model.WhyDown());
        model.Pass(60);

        Assert.Equal(leaves ? ["host1"] : [], model.RunsOn);
    }

    [Fact]
    public void A_stop_while_the_host_is_dead_prevents_the_restart()
    {
        using var model = new RestartModel();
        model.World.Power!.IsReachable = false;
        model.Home.PowerOff();
        model.Pass(20);

        Assert.Contains("the stop was only recorded", Assert.Single(model.Stop(model.Other).Warnings!));
        model.Home.PowerOn();
        model.Pass(120);

        Assert.Empty(model.RunsOn);
        Assert.Empty(model.Warnings(ProblemCode.GuestInterrupted));
    }

    [Fact]
    public void A_guest_that_ignores_its_power_button_is_reported_until_its_power_is_cut()
    {
        using var model = new RestartModel();
        model.Home.Libvirt.IgnoresButton = true;

        Assert.Contains("run 'spm guest stop vm --force'", Assert.Throws<Refusal>(() => model.Stop(model.Other)).Message);
        model.Pass(30);
        Assert.Contains("should be off", Assert.Single(model.Warnings(ProblemCode.Guest)).Text);

        model.Stop(model.Other, force: true);
        model.Pass(30);
        Assert.Empty(model.RunsOn);
        Assert.Empty(model.Warnings(ProblemCode.Guest));
    }

    [Fact]
    public void Settings_outlast_a_registration_and_name_only_members()
    {
        using var model = new RestartModel();
        model.Set(model.Other, new(Order: 5, Hosts: [" host1", "2"], Autostart: true));

        var guest = model.Site.Step(model.Home, new Register("vm", GuestSite.Xml("edited", GuestSite.Disks[0]))).Guest!;

        Assert.Equal((5, "host1 host2", true), (guest.Order, string.Join(' ', guest.Hosts!), guest.Autostart));
        Assert.Contains("no host 'host3'", Assert.Throws<Refusal>(() => model.Set(model.Other, new(Hosts: ["host3"]))).Message);
    }
}

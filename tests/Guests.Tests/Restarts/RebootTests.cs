using OvirtSpm.Guests.Tests.Model;

namespace OvirtSpm.Guests.Tests.Restarts;

/// <summary>The ends of a run that libvirt's log does not tell apart, or lacks.</summary>
public sealed class RebootTests
{
    [Fact]
    public void H29_a_marked_guest_whose_reboot_has_ended_its_run_comes_back_without_using_an_attempt()
    {
        using var model = new RestartModel();

        for (var reboots = 0; reboots < 4; reboots++)
        {
            model.EndFirstRun(model.Home, "guest-reset");
            model.Pass(8);
            Assert.Equal(["host2"], model.RunsOn);
        }

        Assert.Null(model.Site.Stored()!.Restarts);
        Assert.Contains("after a reboot that had ended its run", model.World.Events.Of(EventKind.GuestRestarted).First());
    }

    [Fact]
    public void H29_a_guest_that_powers_off_in_such_a_run_stays_off_without_a_warning()
    {
        using var model = new RestartModel();

        model.EndFirstRun(model.Home, "guest-shutdown");
        model.Pass(700);

        Assert.Empty(model.RunsOn);
        Assert.Empty(model.Warnings(ProblemCode.GuestInterrupted));
    }

    [Fact]
    public void H29_the_end_of_such_a_run_is_only_reported_if_the_node_has_missed_the_event()
    {
        using var model = new RestartModel();

        model.Home.StopNode();
        model.EndFirstRun(model.Home, qemusReason: null);
        model.Home.Start();
        model.Pass(700);

        Assert.Empty(model.RunsOn);
        Assert.Contains("for an unknown reason. Start it with 'spm guest start vm'", model.WhyDown());
    }

    [Fact]
    public void An_unmarked_guest_whose_reboot_has_ended_its_run_is_reported()
    {
        using var model = new RestartModel(isMarked: false);

        model.EndFirstRun(model.Home, "guest-reset");
        model.Pass(60);

        Assert.Empty(model.RunsOn);
        Assert.Contains("has ended its run on 'host2' with a reboot. Start it with", model.WhyDown());
    }

    [Theory]
    [InlineData("shutdown", null)]
    [InlineData("from-snapshot", null)]
    [InlineData("crashed", DownCause.Crashed)]
    [InlineData("unknown", DownCause.Unknown)]
    [InlineData("-", DownCause.Unknown)]
    public void H29_the_reason_that_libvirt_tells_its_hook_needs_no_log(string told, string? down)
    {
        using var model = new RestartModel(isMarked: false);

        model.End(model.Home, reason: null, told);

        Assert.Equal((false, down), (model.Site.Stored()!.IsRunning, model.Site.Stored()!.Down));
    }
}

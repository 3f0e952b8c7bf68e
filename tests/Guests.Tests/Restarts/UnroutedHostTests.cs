using OvirtSpm.Guests.Tests.Model;

namespace OvirtSpm.Guests.Tests.Restarts;

/// <summary>R38: the probes of the guest's host get "network unreachable", or its name does not resolve.</summary>
public sealed class UnroutedHostTests
{
    [Fact]
    public void R38_a_missing_route_does_not_overrule_an_agent_that_reports_off()
    {
        using var model = new RestartModel();

        model.Home.HasNoRoute = true;
        model.Home.PowerOff();
        model.Pass(10);

        Assert.Equal(["host1"], model.RunsOn);
        Assert.True(model.Site.WasFenced(model.Home));
    }

    [Fact]
    public void R38_a_host_without_a_route_is_not_switched_off_and_its_guest_restarts_once_it_is_off()
    {
        using var model = new RestartModel();

        model.Home.HasNoRoute = true;
        model.Home.StopNode();
        model.Pass(3600);

        Assert.Empty(model.Fenced);
        Assert.Equal(["host2"], model.Starts);
        Assert.Contains("'spm host fence host2'", model.WhyDown());

        model.Home.PowerOff();
        model.Pass(60);
        Assert.Equal(["host1"], model.RunsOn);
    }

    [Fact]
    public void R38_the_advised_fence_resets_a_host_without_a_route()
    {
        using var model = new RestartModel();
        model.Home.HasNoRoute = true;
        model.Home.StopNode();
        model.Pass(60);

        model.Await(model.Other, node => node.AskAsync(new FenceHostRequest(Force: true) { Host = "host2" }));
        model.Pass(60);

        Assert.Equal(["host2"], model.Fenced);
        Assert.Equal(["host1"], model.RunsOn);
    }

    [Fact]
    public void R39_a_missing_route_does_not_hide_an_agent_that_fails()
    {
        using var model = new RestartModel();
        model.World.Power!.IsReachable = false;

        model.Home.HasNoRoute = true;
        model.Home.PowerOff();
        model.Pass(60);

        Assert.Contains(model.Other.Service!.Status().Ranked!, one => one.Text.Contains("has not succeeded", StringComparison.Ordinal));
        Assert.Contains("the stop was only recorded", Assert.Single(model.Stop(model.Other).Warnings!));
    }

    [Fact]
    public void A_stopped_node_without_a_route_is_reported_and_its_guest_does_not_count_as_stopped()
    {
        using var model = new RestartModel();
        model.Home.StopNodeCleanly();
        model.Home.HasNoRoute = true;
        model.Pass(60);

        Assert.Contains(model.Other.Service!.Status().Ranked!, one => one is { Code: ProblemCode.HostLostWithDisks, HostId: 2 });
        Assert.Contains("may still run on 'host2'", Assert.Throws<Refusal>(() => model.Stop(model.Other)).Message);
    }
}

using OvirtSpm.Guests.Host;
using OvirtSpm.Guests.Restarts;
using OvirtSpm.Guests.Runs;
using OvirtSpm.Guests.Tests.Model;

namespace OvirtSpm.Guests.Tests.Restarts;

/// <summary>R65: what becomes of the guests of a host that has lost its storage. The I/O timeout is 1 s.</summary>
public sealed class LostStorageTests
{
    [Fact]
    public void R65_a_marked_guest_restarts_elsewhere_and_its_host_keeps_its_power_and_is_reported_until_it_reboots()
    {
        using var model = new RestartModel();
        var surfaces = new Surfaces(model);

        model.Home.HasLostStorage = true;
        model.Pass(30);

        Assert.Equal(["host1"], model.RunsOn);
        Assert.Empty(model.Fenced);
        model.Home.HasLostStorage = false;
        model.Pass(30);
        foreach (var host in model.World.Hosts)
        {
            // The hosts of this world name no release.
            var problems = surfaces.Read(host).Health.Problems.Where(one => one.Code != ProblemCode.Versions).ToList();
            Assert.DoesNotContain(problems, one => one.Command == "systemctl start spm-node");
            var problem = Assert.Single(problems, one => one.Hosts.Contains("host2") && one.Code != ProblemCode.NoSuccessor);
            Assert.Equal((ProblemCode.HostWithdrawn, Advice.Withdrawn("host2")), (problem.Code, problem.Text));
        }
        model.Home.PowerOff();
        model.Home.PowerOn();
        model.Pass(60);
        Assert.DoesNotContain(surfaces.Read(model.Other).Health.Problems, one => one.Code == ProblemCode.HostWithdrawn);
        Assert.Equal(["host2", "host1"], model.Starts);
    }

    [Fact]
    public void R65_a_host_with_an_unmarked_guest_keeps_all_its_guests_when_its_paths_return_after_ten_minutes()
    {
        using var model = new RestartModel();
        AttachUnmarkedGuest(model.Home);

        model.Home.HasLostStorage = true;
        model.Pass(620);

        Assert.Matches("that would end guest 'db'.* Repair its paths.* 'spm host fence host2'", model.WhyDown());
        model.Home.HasLostStorage = false;
        model.Pass(60);
        AssertUntouched(model);
    }

    [Fact]
    public void R65_a_marked_guest_without_a_host_to_go_to_is_kept()
    {
        using var model = new RestartModel();
        model.Set(model.Home, new GuestSettingsRequest { Hosts = ["host2"] });

        model.Home.HasLostStorage = true;
        model.Pass(60);

        Assert.Contains("It resumes when the paths of 'host2' to the storage return", model.WhyDown());
        model.Home.HasLostStorage = false;
        model.Pass(60);
        AssertUntouched(model);
    }

    [Fact]
    public void R65_a_host_is_asked_only_if_each_of_its_marked_guests_is_admitted_or_should_stop()
    {
        WantedGuest Marked(string name) => new(Guid.NewGuid(), name, Guid.NewGuid(), "h1") { IsMarked = true };
        WantedGuest[] guests = [Marked("a"), Marked("b"), Marked("c") with { IsStopWanted = true }, Marked("d") with { IsMarked = false }];
        var site = new RestartSite([new(1, "h1", "", Presence.Silent) { IsSeen = true, HasLostStorage = true }], guests, default, default);

        Assert.Null(RestartPlan.FenceOf(site, "h1", [guests[0].Guest]));
        Assert.Equal(guests[..3].Select(one => one.Guest), RestartPlan.FenceOf(site, "h1", [guests[0].Guest, guests[1].Guest])!.Withdraw);
    }

    [Fact]
    public void R65_a_guest_that_was_stopped_during_the_outage_stays_off()
    {
        using var model = new RestartModel();
        model.Home.HasLostStorage = true;

        model.End(model.Home, "destroyed");
        model.Pass(200);

        Assert.True(model.Home.HasWithdrawn);
        Assert.Equal(["host2"], model.Starts);
        Assert.False(model.Site.Stored()!.IsWanted());
    }

    [Fact]
    public void R65_the_advised_command_withdraws_a_host_with_an_unmarked_guest()
    {
        using var model = new RestartModel();
        AttachUnmarkedGuest(model.Home);
        model.Home.HasLostStorage = true;
        model.Pass(30);

        var reply = model.Await(model.Other, node => node.AskAsync(new FenceHostRequest(Force: true) { Host = "host2" }));
        model.Pass(30);

        Assert.True(reply.Withdrawn);
        Assert.Equal(["host1"], model.RunsOn);
        Assert.Empty(model.Fenced);
    }

    [Fact]
    public void H21_after_an_outage_of_the_array_a_host_gets_ten_minutes_for_its_paths()
    {
        using var model = new RestartModel();
        model.Home.HasLostStorage = model.Other.HasLostStorage = true;
        model.Pass(60);

        model.Other.HasLostStorage = false;
        model.Pass(580);
        Assert.False(model.Home.HasWithdrawn);
        model.Pass(120);

        Assert.Equal(["host1"], model.RunsOn);
    }

    static void AttachUnmarkedGuest(GuestHost host) => host.Attachments!.List.Put(
        new Attachment(Guid.NewGuid(), Guid.NewGuid(), "/run/db.qmp", AttachmentState.Writer) { GuestName = "db" });

    static void AssertUntouched(RestartModel model)
    {
        Assert.False(model.Home.HasWithdrawn);
        Assert.Equal(["host2"], model.RunsOn);
        Assert.Equal(["host2"], model.Starts);
        Assert.Empty(model.Fenced);
        Assert.Empty(model.Warnings(ProblemCode.GuestInterrupted));
    }
}

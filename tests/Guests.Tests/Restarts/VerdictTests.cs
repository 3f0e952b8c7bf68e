using OvirtSpm.Guests.Tests.Model;

namespace OvirtSpm.Guests.Tests.Restarts;

/// <summary>What the list, health and the event log say about a guest in trouble.</summary>
public sealed class VerdictTests : IDisposable
{
    readonly RestartModel model = new();
    readonly Surfaces surfaces;

    public VerdictTests() => model.Surfaces = surfaces = new(model);

    public void Dispose() => model.Dispose();

    [Fact]
    public void A_failover_with_a_slow_start_reads_as_a_story()
    {
        model.SlowStartsDown();
        var before = model.World.Events.All.Count;

        model.Home.PowerOff();
        model.Pass(120);

        Assert.Equal(["host1"], model.RunsOn);
        Assert.Superset(new HashSet<string> { GuestStates.Restarting, "guest 'vm' is being restarted" }, surfaces.Shown);
        Assert.Equal(
            [
                "guest 'vm' may be down, because 'host2' no longer renews its host id", "guest 'vm' is down after a failure of 'host2'",
                "guest 'vm' was restarted on 'host1' after a failure of 'host2' (attempt 1 of 3)",
            ],
            model.World.Events.All.Skip(before).Where(one => one.Guest == "vm").Select(one => one.Text));
        Assert.Contains("'host2'", Assert.Single(model.World.Events.Of(EventKind.HostLost)));
    }

    [Fact]
    public void A_host_that_is_proven_off_is_lost_in_health_as_soon_as_in_the_event_log()
    {
        using var watched = new RestartModel(isMarked: false, prepare: world => world.Power!.IsWatched = true);

        watched.Home.PowerOff();
        watched.World.RunUntil(() => watched.World.Events.Of(EventKind.HostLost) is not [], "the event");

        Assert.Contains(new Surfaces(watched).Read(watched.Other).Health.Problems, problem => problem.Title == "'host2' is lost");
    }

    [Fact]
    public void The_guest_of_a_killed_node_is_not_known_to_run_until_the_node_returns()
    {
        model.Home.StopNode();
        model.Pass(60);
        Assert.Equal(GuestStates.Unknown, surfaces.Read(model.Other).Guest!.State);

        model.Home.Start();
        model.Pass(90);

        Assert.Equal(GuestStates.Running, surfaces.Read(model.Other).Guest!.State);
        Assert.Equal(
            ["guest 'vm' may be down, because 'host2' no longer renews its host id", "guest 'vm' is running on 'host2'"],
            model.World.Events.Of(EventKind.GuestState));
    }

    [Fact]
    public void A_guest_that_a_migration_has_left_paused_is_a_problem_until_the_advised_start()
    {
        var problem = Halt("migrating", GuestStates.Paused);
        Assert.EndsWith("Resume it with 'spm guest start vm --on host2'", problem.Text);

        model.Start(model.Home);
        model.Pass(10);

        AssertRuns();
        Assert.Single(model.World.Events.Of(EventKind.Paused));
        Assert.Single(model.World.Events.Of(EventKind.Resumed));
    }

    [Fact]
    public void A_guest_that_has_panicked_is_not_resumed_and_the_advised_restart_works()
    {
        const string Remedy = "Restart it with 'spm guest stop vm --force' and 'spm guest start vm'";
        Assert.EndsWith(Remedy, Halt("guest-panicked", GuestStates.Panicked).Text);
        Assert.Contains(Remedy, Assert.Throws<Refusal>(() => model.Start(model.Home)).Message);

        model.Stop(model.Other, force: true);
        model.Start(model.Other);
        model.Pass(10);

        AssertRuns();
    }

    [Fact]
    public void G4_a_guest_is_not_resumed_after_the_destination_has_had_its_disks()
    {
        LeavePausedSource();
        model.End(model.Other, "destroyed");
        model.World.RunUntil(() => model.Home.IsWriter, "the return of the disks");
        model.Pass(40);

        Assert.Contains("--force", Assert.Single(model.Warnings(ProblemCode.GuestPaused)).Text);
        Assert.Contains("another host has had its disks", Assert.Throws<Refusal>(() => model.Start(model.Home)).Message);
        Assert.Equal("migrating", model.Home.Libvirt.Status);
    }

    [Fact]
    public void A_copy_that_a_migration_has_left_behind_does_not_lead_to_a_stop_of_the_guest()
    {
        LeavePausedSource();
        model.Site.Wait(40);
        var view = surfaces.Read(model.Home);
        Assert.Equal(GuestStates.Running, view.Guest!.State);
        Assert.DoesNotContain(view.Health.Problems, problem => problem.Text.Contains("--force"));
        Assert.Contains("remove this copy", Assert.Throws<Refusal>(() => model.Start(model.Home)).Message);
    }

    [Fact]
    public void A_guest_that_a_user_has_paused_is_no_problem_and_a_start_resumes_it()
    {
        surfaces.IsWanted = () => false;
        model.Home.Libvirt.Status = "paused";
        model.Pass(90);
        var view = surfaces.Read(model.Other);
        Assert.Equal((GuestStates.Paused, Severity.Note), (view.Guest!.State, view.Guest.Severity));
        Assert.DoesNotContain(view.Health.Problems, problem => problem.Guests is not []);

        model.Start(model.Home);

        Assert.Equal("running", model.Home.Libvirt.Status);
    }

    [Theory]
    [InlineData(false, false, GuestStates.Unknown)]
    [InlineData(true, false, GuestStates.Unknown)]
    [InlineData(false, true, GuestStates.Interrupted)]
    public void A_libvirt_that_does_not_answer_is_a_problem_within_a_minute(bool hangs, bool hasQemuExited, string state)
    {
        (model.Home.Libvirt.Hangs, model.Home.Libvirt.IsSilent, model.Home.Libvirt.IsReachable) = (hangs, !hangs, false);
        if (hasQemuExited)
        {
            model.Home.Libvirt.Exit(reason: null);
        }
        model.Pass(59);

        var view = surfaces.Read(model.Other);
        Assert.Equal(state, view.Guest!.State);
        Assert.Contains("libvirt on 'host2'", Assert.Single(view.Health.Problems, one => one.Code == ProblemCode.GuestInterrupted).Text);
    }

    [Fact]
    public void A_stop_succeeds_if_libvirt_refuses_it_because_the_guest_has_just_ended()
    {
        var libvirt = model.Home.Libvirt;
        libvirt.OnButton = () =>
        {
            _ = EndLaterAsync();
            throw Refusal.Conflict("virsh refused: domain is not running");
        };

        Assert.Equal(DefinitionReply.Stopped, model.Stop(model.Other).State);
        Assert.Empty(model.RunsOn);

        async Task EndLaterAsync()
        {
            await model.Home.Attachments!.Host.PauseAsync(TimeSpan.FromSeconds(1));
            await libvirt.Release(libvirt.Exit()!);
        }
    }

    void LeavePausedSource()
    {
        model.BeginMigration(model.Home, model.Other);
        model.Home.Qemu!.MigrateTo(model.Other.Qemu!);
        model.World.RunUntil(() => model.Other.IsWriter, "the switchover");
        model.Home.Qemu.Kill();
        model.Home.Libvirt.Status = "migrating";
    }

    ProblemReply Halt(string status, string state)
    {
        model.Home.Libvirt.Status = status;
        model.Pass(59);
        var view = surfaces.Read(model.Other);
        Assert.Equal((state, Severity.Critical), (view.Guest!.State, view.Guest.Severity));
        return Assert.Single(view.Health.Problems, problem => problem.Code == ProblemCode.GuestPaused);
    }

    void AssertRuns()
    {
        var view = surfaces.Read(model.Other);
        Assert.Equal(GuestStates.Running, view.Guest!.State);
        Assert.DoesNotContain(view.Health.Problems, problem => problem.Guests is not []);
    }
}

using OvirtSpm.Guests.Runs;
using OvirtSpm.Guests.Tests.Model;
using OvirtSpm.Health;

namespace OvirtSpm.Guests.Tests.Restarts;

/// <summary>The rules of restarts, each on the course of events that needs it. <see cref="RestartMutants"/> breaks them.</summary>
public sealed class RestartRuleTests
{
    [Fact]
    public void H19_a_delayed_request_does_not_start_a_guest_that_was_shut_down()
    {
        using var model = new RestartModel();
        var request = new RestartRequest(model.Site.Stored()!.Run, "host2");
        model.Site.Stop(model.Home);

        var reply = model.World.Await(model.Other.CallAsync(node => node.RestartTarget!.RestartAsync("vm", request)));

        Assert.Equal(RestartOutcome.Needless, reply.Outcome);
        Assert.Empty(model.RunsOn);
    }

    [Fact]
    public void H19_the_hook_attaches_no_disk_for_a_restart_that_was_cancelled()
    {
        using var model = new RestartModel();
        var hasAttached = false;
        model.BeforeHook = host => host.Service!.Definitions!.StepAsync(new Register("vm", Restart: false));

        model.Home.PowerOff();
        model.World.Scheduler.Run(model.World.Scheduler.Now + TimeSpan.FromSeconds(30), () => hasAttached |= model.Other.IsWriter);

        Assert.Equal(["host2", "host1"], model.Starts);
        Assert.False(hasAttached);
    }

    [Fact]
    public void H20_the_start_of_a_restart_does_not_fence()
    {
        using var model = new RestartModel(prepare: world => world.Spm.ReceivesGuests = false);
        model.Home.PowerOff();
        model.Pass(20);
        Directory.CreateDirectory(model.Other.Folder.StartNotes);
        var note = new RestartNote(Guid.Parse(GuestSite.Uuid), TestDomain.Uuid, model.Site.Stored()!.Run, "host2", 0);

        note.Write(model.Other.Folder);
        Assert.Throws<Refusal>(() => model.Start(model.Other));
        Assert.Empty(model.Fenced);

        note.Delete(model.Other.Folder);
        model.Start(model.Other);
        Assert.Equal(["host2"], model.Fenced);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void H21_after_a_power_cut_a_host_gets_ten_minutes_to_boot(bool boots)
    {
        using var model = new RestartModel();
        Array.ForEach(model.World.Hosts, host => host.PowerOff());

        model.Other.PowerOn();
        model.Pass(300);
        Assert.Contains("gets 10 minutes to boot", model.WhyDown());
        if (boots)
        {
            model.Home.PowerOn();
        }
        model.Pass(280);
        Assert.Empty(model.Fenced);
        model.Pass(70);

        Assert.Equal([boots ? "host2" : "host1"], model.RunsOn);
    }

    [Fact]
    public void H29_a_guest_that_was_shut_down_without_its_node_stays_off_after_a_reboot()
    {
        using var model = new RestartModel();
        model.Home.StopNode();
        model.End(model.Home, "shutdown");

        model.Home.PowerOff();
        model.Home.PowerOn();
        model.Pass(120);

        Assert.Empty(model.RunsOn);
        Assert.False(model.Site.Stored()!.IsRunning);
    }

    [Fact]
    public void H29_a_guest_that_its_last_host_has_saved_is_not_booted_elsewhere()
    {
        using var model = new RestartModel();
        ScriptedLibvirt.Write($"{model.Home.Folder.Root}/var/lib/libvirt/qemu/save/vm.save", "");

        model.Home.PowerOff();
        model.Home.PowerOn();
        model.Pass(120);

        Assert.Empty(model.RunsOn);
        Assert.Contains("it was saved on 'host2'", model.WhyDown());
    }

    [Theory]
    [InlineData("setting", "its node.json lacks \"restartGuests\": true")]
    [InlineData("memory", "memory left")]
    [InlineData("libvirt", "its libvirt is not running")]
    public void H24_a_host_that_does_not_admit_the_guest_is_reported_beforehand_and_causes_no_fence(string lack, string why)
    {
        using var model = new RestartModel(prepare: world => world.Spm.ReceivesGuests = lack != "setting");
        model.Other.MemoryBytes = lack == "memory" ? 1100L << 20 : 1200L << 20;
        model.Other.Libvirt.IsReachable = lack != "libvirt";
        model.Pass(20);
        Assert.Contains(why, Assert.Single(model.Warnings(ProblemCode.RestartUnready)).Text);
        var request = new RestartRequest(model.Site.Stored()!.Run, "host2") { Fence = new("host2", OnlyIfOff: false) };

        model.Home.PowerOff();
        model.Pass(60);
        var reply = model.World.Await(model.Other.CallAsync(node => node.RestartTarget!.RestartAsync("vm", request)));

        Assert.Equal(RestartOutcome.Declined, reply.Outcome);
        Assert.Contains(why, model.WhyDown());
        Assert.Empty(model.Fenced);
        Assert.Null(model.Site.Stored()!.Restarts);
    }

    [Fact]
    public void H25_a_guest_that_keeps_crashing_gets_three_attempts_across_a_change_of_SPM()
    {
        using var model = new RestartModel();
        for (var crash = 1; crash <= 4; crash++)
        {
            model.End(model.Home, "crashed");
            if (crash == 2)
            {
                model.Other.StopNode();
                model.Pass(20);
                model.Other.Start();
            }
            model.Pass(150);
        }

        Assert.Equal(HostReport.Leading, model.Home.Service!.Status().Role);
        Assert.Equal(["host2", "host2", "host2", "host2"], model.Starts);
        Assert.Contains("used up its 3 attempts", model.WhyDown());
        model.Start(model.Home);
        Assert.Null(model.Site.Stored()!.Restarts);
    }

    [Fact]
    public void H25_a_start_whose_QEMU_never_ran_costs_no_attempt_and_is_repeated_ever_more_rarely()
    {
        using var model = new RestartModel { StartsFail = true };
        model.Home.PowerOff();

        model.Pass(600);

        Assert.InRange(model.Starts.Count, 5, 9);
        Assert.Null(model.Site.Stored()!.Restarts);
        Assert.Single(model.World.Events.Of(EventKind.RestartFailed));
        Assert.Contains("/srv/tools.img", model.WhyDown());
        model.StartsFail = false;
        model.Home.PowerOn();
        model.Pass(60);
        Assert.Single(model.RunsOn);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void H27_a_stale_QEMU_is_destroyed_only_if_its_guest_is_marked(bool isMarked)
    {
        using var model = new RestartModel(isMarked);
        // As on NFS, the host loses its disks while its QEMU goes on.
        var stale = model.Home.Libvirt.Running!;
        model.Site.Fence(model.Home);
        model.Home.Libvirt.Run(stale);
        model.Start(model.Other);

        model.Site.Wait(40);

        Assert.Equal(isMarked ? ["host1"] : ["host1", "host2"], model.RunsOn);
    }

    [Theory]
    [InlineData("/var/lib/pacemaker/cib/cib.xml", "Pacemaker")]
    [InlineData("/etc/pve/.members", "Proxmox VE")]
    public void H28_a_host_with_another_manager_receives_no_guest_and_says_so(string file, string manager)
    {
        using var model = new RestartModel();
        ScriptedLibvirt.Write(model.Other.Folder.Root + file, """<primitive id="db" class="ocf" type="VirtualDomain"/>""");

        model.Home.PowerOff();
        model.Pass(60);

        Assert.Empty(model.RunsOn);
        Assert.Contains(model.Warnings(ProblemCode.RestartUnready), one => one.Text.Contains($"no effect on 'host1', because {manager}"));
    }
}

using OvirtSpm.Guests.Tests.Model;

namespace OvirtSpm.Guests.Tests;

/// <summary>H26: autostart belongs to the guest.</summary>
public sealed class AutostartTests
{
    static readonly Guid Vm = Guid.Parse(GuestSite.Uuid);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void H26_autostart_follows_a_restart_and_the_former_host_does_not_start_the_guest(bool hasFlag)
    {
        using var model = new RestartModel();
        model.Home.Libvirt.SetAutostartAsync(Vm, hasFlag);
        model.Pass(10);

        model.Home.PowerOff();
        model.Pass(30);
        Assert.Equal((hasFlag, hasFlag), (model.Other.Folder.HasAutostart("vm"), model.Site.Stored()!.StartsAtBoot));
        model.End(model.Other, "shutdown");
        model.Home.PowerOn();
        model.Pass(30);

        Assert.Contains("it ran last on 'host1'. To start it here, run 'spm guest start vm'", RefusalAtBoot(model, model.Home));
        Assert.False(model.Home.IsWriter);
        model.Start(model.Home);
    }

    [Fact]
    public void H26_a_guest_that_libvirt_has_stopped_starts_at_the_next_boot_and_not_before()
    {
        using var model = new RestartModel(isMarked: false);
        model.Set(model.Other, new(Autostart: true));
        model.End(model.Home, "shutdown");
        model.Home.KillNode();
        model.Pass(60);
        Assert.Empty(model.RunsOn);
        Assert.True(model.Home.Folder.HasAutostart("vm"));

        Reboot(model);

        Assert.Equal(["host2"], model.RunsOn);
        Assert.Null(model.Site.Stored()!.Restarts);
    }

    [Fact]
    public void H26_a_stop_with_the_command_holds_across_boots_until_the_next_start()
    {
        using var model = new RestartModel();
        model.Set(model.Home, new(Autostart: true));
        model.Stop(model.Other);

        Reboot(model);

        Assert.Empty(model.RunsOn);
        Assert.Contains("it was stopped with 'spm guest stop'", RefusalAtBoot(model, model.Home));
        model.Start(model.Home);
        model.End(model.Home, "destroyed");
        Reboot(model);
        Assert.Equal(["host2"], model.RunsOn);
    }

    [Fact]
    public void H26_only_the_host_of_the_guest_clears_autostart_with_virsh()
    {
        using var model = new RestartModel();
        model.Site.Step(model.Other, new Define("vm"));
        bool After(GuestHost host, bool isOn)
        {
            host.Libvirt.SetAutostartAsync(Vm, isOn);
            model.Pass(60);
            return model.Site.Stored()!.StartsAtBoot;
        }

        Assert.Equal([true, true, false], [After(model.Other, true), After(model.Other, false), After(model.Home, false)]);
    }

    static void Reboot(RestartModel model)
    {
        model.ShutDown(model.Home);
        model.Home.PowerOn();
        model.Pass(60);
    }

    static string RefusalAtBoot(RestartModel model, GuestHost host)
    {
        var atBoot = new LibvirtHookRequest("prepare", $"{GuestSite.DefinedOn(host)!.Root}") { IsAutostart = true };
        return Assert.Throws<Refusal>(() => model.World.Await(host.CallAsync(node => node.Libvirt!.HookAsync(atBoot)))).Message;
    }
}

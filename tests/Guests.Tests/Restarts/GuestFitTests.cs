using System.Xml.Linq;
using OvirtSpm.Guests.Records;
using OvirtSpm.Guests.Restarts;
using OvirtSpm.Guests.Store;
using OvirtSpm.Guests.Tests.Model;

namespace OvirtSpm.Guests.Tests.Restarts;

/// <summary>The pool starts a guest only where it fits, and where its data is.</summary>
public sealed class GuestFitTests
{
    const string Folder = "<filesystem><source dir='/srv/share'/><target dir='share'/></filesystem>";

    [Theory]
    [InlineData("<disk type='file' device='cdrom'><source file='/srv/a.iso'/><target dev='sda'/><readonly/></disk>", "/srv/a.iso")]
    [InlineData("<interface type='bridge'><source bridge='br7'/></interface>", "the bridge or interface br7")]
    [InlineData("<interface type='network'><source network='lab'/></interface>", "no active network 'lab'")]
    [InlineData("<graphics type='vnc' listen='192.0.2.7'/>", "the address 192.0.2.7")]
    public void H31_what_no_other_host_has_is_reported_beforehand_and_costs_no_attempt(string device, string lack)
    {
        using var model = new RestartModel(
            devices: device, prepare: world => world.Spm.Has = need => Task.FromResult(need == GuestNeed.Libvirt));
        model.Pass(30);
        Assert.Contains(lack, Assert.Single(model.Warnings(ProblemCode.RestartUnready)).Text);

        model.Home.PowerOff();
        model.Pass(60);
        Assert.Contains(lack, model.WhyDown());
        Assert.Equal(["host2"], model.Starts);

        model.Other.Has = _ => Task.FromResult(true);
        model.Pass(30);
        Assert.Equal(["host1"], model.RunsOn);
        Assert.Single(model.Site.Stored()!.Restarts!);
    }

    [Fact]
    public void H31_a_host_whose_libvirt_hangs_declines_the_guest()
    {
        using var model = new RestartModel();
        model.Other.Has = _ => new TaskCompletionSource<bool>().Task;

        model.Home.PowerOff();
        model.Pass(60);

        Assert.Contains("its libvirt does not answer", model.WhyDown());
        Assert.Equal(["host2"], model.Starts);
    }

    [Fact]
    public void H31_health_warns_of_a_guest_on_a_host_in_maintenance()
    {
        using var model = new RestartModel();

        model.SetMaintenance(model.Home);
        model.Pass(30);

        Assert.Contains("'spm host maintenance host2 off'", Assert.Single(model.Warnings(ProblemCode.RestartUnready)).Text);
    }

    [Fact]
    public void H32_a_guest_with_a_directory_of_its_host_restarts_elsewhere_only_once_that_is_allowed()
    {
        using var model = new RestartModel(devices: Folder);
        Assert.Contains("restarted only on 'host2'", Assert.Single(model.Set(model.Other, new(Restart: true)).Warnings!));

        model.Home.PowerOff();
        model.Pass(60);
        Assert.Contains("it may run only on 'host2'", model.WhyDown());
        Assert.Empty(model.Fenced);

        model.Set(model.Other, new(Hosts: []));
        model.Pass(30);
        Assert.Equal(["host1"], model.RunsOn);
    }

    [Fact]
    public void H32_a_guest_with_a_directory_of_its_host_starts_elsewhere_only_by_force_and_keeps_its_host()
    {
        using var model = new RestartModel(devices: Folder);
        model.Stop(model.Home);
        model.Site.Step(model.Other, new Define("vm"));

        Assert.Contains("only on host2", Assert.Throws<Refusal>(() => model.Start(model.Other)).Message);
        Assert.Throws<Refusal>(() => model.Site.Boot(model.Other, GuestSite.DefinedOn(model.Other)!));
        model.Start(model.Other, force: true);

        Assert.Equal(["host1"], model.RunsOn);
        Assert.Equal(["host2"], model.Listed(model.Other).Hosts);
        model.Stop(model.Other);
        Assert.Throws<Refusal>(() => model.Site.Boot(model.Other, GuestSite.DefinedOn(model.Other)!));
    }

    [Fact]
    public void H32_a_guest_from_an_archive_without_settings_starts_only_once_the_host_of_its_directory_is_named()
    {
        using var model = new RestartModel(devices: Folder);
        model.Stop(model.Home);
        var archive = GuestArchive.Read(model.Site.Step(model.Home, new Export("vm")).Data) with { Settings = null };
        model.Site.Unregister(model.Home);
        model.Site.Step(model.Other, new Restore("vm", archive.Format()));

        Assert.Contains("'spm guest set vm --hosts host1'", Assert.Throws<Refusal>(() => model.Start(model.Other)).Message);
        model.Set(model.Other, new(Hosts: ["host1"]));
        model.Start(model.Other);

        Assert.Equal(["host1"], model.RunsOn);
    }

    [Fact]
    public void H32_a_guest_that_is_restored_from_its_archive_has_its_settings_and_the_host_of_its_directory()
    {
        using var model = new RestartModel(devices: Folder);
        model.Set(model.Home, new(Autostart: true, Order: 7));
        model.Stop(model.Home);
        var archive = model.Site.Step(model.Home, new Export("vm")).Data!;
        model.Site.Unregister(model.Home);

        var restored = model.Site.Step(model.Other, new Restore("vm", archive)).Guest!;

        Assert.Equal(["host2"], restored.Hosts);
        Assert.Equal((true, 7), (restored.Autostart, restored.Order));
    }

    [Fact]
    public void H32_a_guest_with_an_external_snapshot_starts_elsewhere_only_by_force()
    {
        using var model = new RestartModel();
        AddExternalSnapshot(model);

        model.Home.PowerOff();
        model.Pass(60);

        Assert.Contains("its newest data is not in the pool, but in /backup/vm.overlay", model.WhyDown());
        Assert.Contains("'spm guest start vm --force'", Assert.Throws<Refusal>(() => model.Start(model.Other)).Message);
        Assert.Equal(["host2"], model.Starts);
        model.Start(model.Other, force: true);
        Assert.Null(model.Site.Stored()!.Outside);
    }

    [Fact]
    public void H32_a_guest_is_restarted_again_once_its_external_snapshot_is_merged()
    {
        using var model = new RestartModel();
        var before = model.Home.Libvirt.Running!;
        AddExternalSnapshot(model);
        Assert.Contains("Merge or import", Assert.Single(model.Warnings(ProblemCode.RestartUnready)).Text);

        model.Home.Libvirt.Run(before);
        model.Pass(6);
        model.Home.PowerOff();
        model.Pass(30);

        Assert.Equal(["host1"], model.RunsOn);
    }

    static void AddExternalSnapshot(RestartModel model)
    {
        model.Home.Libvirt.Run(PortableXml.Edit(model.Home.Libvirt.Running!, domain => domain.Disks[0].Element.ReplaceWith(
            XElement.Parse("<disk type='file' device='disk'><source file='/backup/vm.overlay'/><target dev='vda'/></disk>"))));
        model.Pass(60);
    }
}

using OvirtSpm.Guests.Host;
using OvirtSpm.Guests.Records;
using OvirtSpm.Guests.Restarts;
using OvirtSpm.Guests.Tests.Model;

namespace OvirtSpm.Guests.Tests.Restarts;

/// <summary>What keeps a running guest from migrating is found beforehand.</summary>
public sealed class DestinationTests
{
    const string Cd = "<disk type='file' device='cdrom'><source file='/srv/a.iso'/><target dev='sda'/><readonly/></disk>";

    readonly List<string> notes = [];

    [Theory]
    [InlineData(Cd, "it lacks /srv/a.iso", "'spm guest detach vm sda'")]
    [InlineData("<interface type='bridge'><source bridge='br7'/></interface>", "interface br7", "Provide that there")]
    [InlineData("<interface type='bridge'><source network='lab' bridge='br7'/></interface>", "network 'lab'", "Provide that there")]
    [InlineData("<cpu mode='host-passthrough'/>", "its CPU differs", "virt-xml vm --edit --cpu")]
    [InlineData("<cpu mode='maximum'/>", "its CPU differs", "--force")]
    public void H31_the_command_the_choice_and_health_name_the_same_obstacle(string element, string why, string remedy)
    {
        using var model = Running(element);
        model.Other.Has = need => Task.FromResult(need == GuestNeed.Libvirt);
        model.Pass(30);

        var warning = Assert.Single(model.Warnings(ProblemCode.MigrationBlocked));
        Assert.Equal((WarningReply.Care, "vm"), (warning.Level, warning.Guest));
        foreach (var text in new[] { Refused(model, "host1"), Refused(model, null), warning.Text })
        {
            Assert.Contains(why, text);
            Assert.Contains(remedy, text);
        }

        model.Other.Has = _ => Task.FromResult(true);
        model.Pass(30);
        Assert.Empty(model.Warnings(ProblemCode.MigrationBlocked));
        Assert.Equal(["host1"], Choose(model));
    }

    [Theory]
    [InlineData("<cpu mode='host-passthrough'/>", true)]
    [InlineData("<cpu mode='custom'><model>Westmere</model></cpu>", false)]
    [InlineData("<graphics type='vnc' listen='192.0.2.7'><listen type='address' address='192.0.2.7' fromConfig='1'/></graphics>", false)]
    public void A_guest_that_is_forced_or_portable_goes_to_an_unlike_host(string element, bool force)
    {
        using var model = Running(element);
        model.Other.Has = need => Task.FromResult(need == GuestNeed.Libvirt);

        Assert.Equal(["host1"], Choose(model, force: force));
    }

    [Fact]
    public void A_medium_whose_file_is_gone_is_ejected_once_a_host_is_found()
    {
        using var model = Running(Cd);
        model.Home.Has = model.Other.Has = need => Task.FromResult(need == GuestNeed.Libvirt);
        model.Pass(30);
        Assert.Empty(model.Warnings(ProblemCode.MigrationBlocked));
        Assert.Contains("--hosts host2,host1", Assert.Throws<Refusal>(() => Choose(model, "host1", allowed: ["host2"])).Message);
        Assert.NotEmpty(Drive(model).Layers);

        Assert.Equal(["host1"], Choose(model));

        Assert.Contains("/srv/a.iso does not exist", Assert.Single(notes));
        Assert.Empty(Drive(model).Layers);
    }

    [Fact]
    public void A_medium_on_a_share_that_hangs_is_not_ejected()
    {
        using var model = Running(Cd);
        model.Home.Has = need => need.Kind == NeedKind.Path ? new TaskCompletionSource<bool>().Task : Task.FromResult(true);

        Assert.Equal(["host1"], Choose(model));
        Assert.NotEmpty(Drive(model).Layers);
    }

    [Fact]
    public void Guest_detach_ejects_a_CD_that_is_not_in_the_pool()
    {
        using var model = new RestartModel(isMarked: false, devices: Cd);

        model.Await(model.Home, node => node.Libvirt!.UnplugAsync(new("vm", "sda")));

        Assert.Empty(Drive(model).Layers);
        Assert.DoesNotContain("a.iso", model.Site.Stored()!.Xml);
    }

    [Fact]
    public void A_host_that_is_in_maintenance_or_away_is_refused_without_a_warning()
    {
        using var model = new RestartModel(isMarked: false);
        model.Stop(model.Home, force: true);
        model.Start(model.Other);
        string Refused(string? to) => Assert.Throws<Refusal>(
            () => model.Await(model.Other, node => node.RunningGuests!.ChooseAsync("vm", null, to, force: true, notes.Add))).Message;

        model.SetMaintenance(model.Home);
        model.Pass(30);
        Assert.Contains("'spm host maintenance host2 off'", Refused(null));
        Assert.Empty(model.Warnings(ProblemCode.MigrationBlocked));

        model.Home.PowerOff();
        model.Pass(30);
        Assert.Contains("it does not answer", Refused("host2"));
        Assert.Empty(model.Warnings(ProblemCode.MigrationBlocked));
    }

    [Fact]
    public void A_device_of_the_host_is_refused_unless_that_is_forced_and_is_only_a_note()
    {
        using var model = Running("<hostdev mode='subsystem' type='pci'/>");
        model.Pass(30);

        Assert.Equal(WarningReply.Note, Assert.Single(model.Warnings(ProblemCode.MigrationBlocked)).Level);
        Assert.Contains("PCI device", Refused(model, "host1"));
        Assert.Equal(["host1"], Choose(model, force: true));
    }

    [Fact]
    public void The_memory_of_a_host_is_promised_to_one_guest_at_a_time()
    {
        using var model = Running(Cd);
        model.Other.MemoryBytes = 2L << 30;
        var twin = $"{model.Home.Libvirt.Running!.Root}".Replace(">vm<", ">twin<").Replace($"{GuestSite.Uuid}", $"{Guid.AllBitsSet}");
        ScriptedLibvirt.Write(LibvirtFiles.StatusFile(model.Home.Libvirt.Root, "twin"), twin);

        Assert.Equal(["host1"], Choose(model));
        Assert.Equal(["host1"], Choose(model));

        Assert.Contains("too little memory", Assert.Throws<Refusal>(() => Choose(model, guest: "twin")).Message);
        Assert.Equal(["host1"], Choose(model, "host1", guest: "twin"));
    }

    [Fact]
    public void A_guest_awaits_its_hosts_return_until_its_user_stops_it()
    {
        using var model = new RestartModel();
        model.Home.Libvirt.IgnoresButton = true;
        Assert.Throws<Refusal>(() => model.Await(model.Other, node => node.GuestControl!.StopAsync("vm", new() { UntilReturn = true })));

        Assert.True(model.Stop(model.Other, force: true).AwaitsReturn);
        Assert.Null(model.Stop(model.Other).AwaitsReturn);
    }

    [Fact]
    public void A_node_of_the_previous_release_is_no_destination()
    {
        using var model = Running(Cd);
        var old = new HostReply(1, "host1", "live", 1, "http://host1", "hsm", 0, "none", "1.5.0+0e951ce3", 0, Maintenance: false);

        var (_, why) = DestinationCheck.Place(new(model.Home.Libvirt.Running!, [], []), [(old, null)]);

        Assert.Contains("its node runs 1.5.0). Upgrade ovirt-spm on 'host1' first", why);
    }

    [Theory]
    [InlineData("cpu MHz : 1200\nflags : sse2 avx pti", true)]
    [InlineData("flags : sse2", false)]
    [InlineData("model : 86", false)]
    public void Two_CPUs_are_alike_if_a_guest_sees_the_same_model_and_features(string change, bool isAlike)
    {
        string[] lines = ["vendor_id\t: GenuineIntel", "model\t\t: 85", "model name\t: Xeon", "cpu MHz\t\t: 2100", "flags\t\t: avx sse2"];

        Assert.Equal(isAlike, HostCpu.NameOf(lines) == HostCpu.NameOf([.. lines, .. change.Split('\n')]));
    }

    /// <summary>Only the run has the element, and not the stored definition.</summary>
    static RestartModel Running(string element)
    {
        var model = new RestartModel(isMarked: false);
        var added = System.Xml.Linq.XElement.Parse(element);
        model.Home.Libvirt.Run(PortableXml.Edit(
            model.Home.Libvirt.Running!, copy => (added.Name == "cpu" ? copy.Root : copy.Root.Element("devices")!).Add(added)));
        return model;
    }

    static DataPath.Disks.DomainDisk Drive(RestartModel model) => model.Home.Libvirt.Running!.Disks.Single(disk => disk.IsCdrom);

    List<string> Choose(RestartModel model, string? to = null, bool force = false, string[]? allowed = null, string guest = "vm") =>
        model.Await(model.Home, node => node.RunningGuests!.ChooseAsync(guest, allowed, to, force, notes.Add))
            .ConvertAll(host => host.Name);

    string Refused(RestartModel model, string? to) => Assert.Throws<Refusal>(() => Choose(model, to)).Message;
}

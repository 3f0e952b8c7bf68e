using System.Xml.Linq;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Host;
using OvirtSpm.Guests.Libvirt;
using OvirtSpm.Guests.References;
using static OvirtSpm.Guests.Tests.LibvirtSite;

namespace OvirtSpm.Guests.Tests;

/// <summary><c>spm guest attach</c> and <c>spm guest detach</c> with a scripted libvirt.</summary>
public sealed class PlugTests : IDisposable
{
    readonly LibvirtSite site = new();

    public void Dispose() => site.Dispose();

    [Fact]
    public void A_stopped_guest_gets_the_disk_in_its_definition_and_nothing_is_attached()
    {
        var logs = site.CreateDisk("logs");

        var reply = site.Attach("logs");

        Assert.Equal(("vdb", false), (reply.Target, reply.Live));
        Assert.Equal(site.Host.SocketOf(logs), Drive(site.Defined, "vdb").Layers[0].Path);
        Assert.Empty(site.Attachments);
    }

    [Fact]
    public void A_running_guest_gets_the_disk_now_and_for_its_next_start_with_the_id_of_the_disk()
    {
        var logs = site.CreateDisk("logs");
        var id = Guid.Parse(site.Ask(new GetVolumeRequest(logs)).DiskId);
        site.Start();

        Assert.True(site.Attach("logs").Live);

        Assert.Contains(site.Attachments, one => one.Disk == id && one.State == AttachmentState.Writer);
        Assert.Contains(logs, site.Host.Written);
        Assert.All([site.Libvirt.Running!, site.Defined], domain => Assert.Equal(id, DriveEntry.DiskOf(Drive(domain, "vdb"))));
    }

    [Fact]
    public void A_repeated_attachment_adds_no_drive()
    {
        site.Start();

        Assert.Equal("vda", site.Attach("db").Target);

        Assert.All([site.Libvirt.Running!, site.Defined], domain => Assert.Equal(["sda", "vda"], domain.Disks.Select(disk => disk.Target)));
        Assert.Single(site.Attachments);
    }

    [Fact]
    public void A_failed_hot_plug_releases_the_disk_and_leaves_the_definition()
    {
        var logs = site.CreateDisk("logs");
        site.Start();
        var before = $"{site.Defined.Root}";
        site.Libvirt.PlugError = "unable to execute QEMU command 'blockdev-add'";

        var refusal = Assert.Throws<Refusal>(() => site.Attach("logs"));

        Assert.Contains("blockdev-add", refusal.Message);
        Assert.Equal(before, $"{site.Defined.Root}");
        Assert.DoesNotContain(logs, site.Host.Written);
        Assert.Equal(GuestWorld.Disk, $"{Assert.Single(site.Attachments).Disk}");
    }

    [Theory]
    [InlineData("internal error: ", "No more available PCI slots")]
    [InlineData("", "Interner Fehler: Keine PCI-Steckplätze mehr verfügbar")]
    public void A_guest_without_a_free_port_gets_the_disk_at_its_next_start(string kind, string cause)
    {
        var logs = site.CreateDisk("logs");
        site.Start();
        site.Libvirt.PlugError = $"error: Failed to attach device from /tmp/a error: {kind}{cause}";

        var reply = site.Attach("logs");

        Assert.False(reply.Live);
        Assert.Contains($"while it runs: {cause}. Shut it down", Assert.Single(reply.Warnings!));
        Assert.Equal(site.Host.SocketOf(logs), Drive(site.Defined, "vdb").Layers[0].Path);
        Assert.DoesNotContain(logs, site.Host.Written);
    }

    [Theory]
    [InlineData("<controller type='pci' index='1' model='pcie-root-port'/>", false)]
    [InlineData("<controller type='pci' index='1' model='pcie-root-port'><target hotplug='off'/></controller>", true)]
    [InlineData("<controller type='pci' index='1' model='pcie-root-port'/><rng><address type='pci' bus='0x01' slot='0x00'/></rng>", true)]
    [InlineData("<controller type='pci' index='0' model='pci-root'/><rng><address type='pci' bus='0x00' slot='0x03'/></rng>", false)]
    public void A_refused_hot_plug_waits_for_a_restart_only_if_no_slot_is_free(string devices, bool needsRestart)
    {
        var live = DomainXml.Parse($"<domain><name>vm</name><uuid>{Guid.Empty}</uuid><devices>{devices}</devices></domain>");
        var disk = new DomainDisk(XElement.Parse("<disk><target dev='vdb' bus='virtio'/></disk>"));

        Assert.Equal(needsRestart, HotPlugLimits.NeedsRestart(Refusal.Conflict("virsh refused: error: Fehler"), live, disk));
    }

    [Fact]
    public void A_target_selects_the_drive_whose_medium_is_exchanged()
    {
        Array.ForEach(["january", "february"], name => site.CreateDisk(name));
        site.Attach("january", cdrom: true);
        site.Attach(new PlugDiskRequest("vm", "february", Cdrom: true) { Target = "sdc" });
        var exchange = new PlugDiskRequest("vm", "february", Cdrom: true) { Target = "sda" };
        Assert.Contains("has it as sdc", Assert.Throws<Refusal>(() => site.Attach(exchange)).Message);
        site.Detach("february");
        site.Start();

        var reply = site.Attach(exchange);

        Assert.Equal(("sda", true, null), (reply.Target, reply.Live, reply.Warnings));
        Assert.Equal(site.Host.SocketOf(site.Ask(new GetVolumeRequest("february")).Volume), Drive(site.Defined, "sda").Layers[0].Path);
        Assert.Empty(Drive(site.Defined, "sdc").Layers);
    }

    [Theory]
    [InlineData("vdx", null, "virtio")]
    [InlineData("sdx", null, "scsi")]
    [InlineData("sdx", "sata", "sata")]
    public void A_target_names_a_new_drive_and_implies_its_bus(string target, string? bus, string expected)
    {
        site.CreateDisk("logs");

        site.Attach(new PlugDiskRequest("vm", "logs", Bus: bus) { Target = target });

        Assert.Equal(expected, Drive(site.Defined, target).Bus);
    }

    [Theory]
    [InlineData("vda", false, null)]
    [InlineData("vda", true, null)]
    [InlineData("sda", false, null)]
    [InlineData("vdb", true, null)]
    [InlineData("vdb", false, "sata")]
    [InlineData("hda", false, null)]
    [InlineData("sd1", false, null)]
    [InlineData("", false, null)]
    public void A_target_that_is_taken_or_does_not_fit_changes_nothing(string target, bool cdrom, string? bus)
    {
        site.CreateDisk("logs");
        var before = $"{site.Defined.Root}";

        Assert.Throws<Refusal>(() => site.Attach(new PlugDiskRequest("vm", "logs", cdrom, Bus: bus) { Target = target }));

        Assert.Equal(before, $"{site.Defined.Root}");
    }

    [Theory]
    [InlineData("sata", "sdb", false)]
    [InlineData("scsi", "sdb", true)]
    [InlineData("virtio", "vdb", true)]
    public void A_disk_goes_to_the_chosen_bus_and_stays_there(string bus, string target, bool isLive)
    {
        site.CreateDisk("logs");
        site.Start();

        var reply = site.Attach(new PlugDiskRequest("vm", "logs", Bus: bus));

        Assert.Equal((target, isLive, isLive), (reply.Target, reply.Live, reply.Warnings is null));
        Assert.Equal(bus, Drive(site.Defined, target).Bus);
        Assert.Equal(bus, site.Attach("logs").Bus);
        Assert.Contains("spm guest detach", Assert.Throws<Refusal>(() => site.Attach(new("vm", "logs", Bus: "usb"))).Message);
    }

    [Fact]
    public void A_machine_without_IDE_gets_no_drive_on_it()
    {
        site.CreateDisk("logs");

        Assert.Contains("has no IDE", Assert.Throws<Refusal>(() => site.Attach(new("vm", "logs", Bus: "ide"))).Message);
    }

    [Fact]
    public void A_saved_guest_is_said_to_resume_without_its_new_disk()
    {
        site.CreateDisk("logs");
        ScriptedLibvirt.Write($"{site.Libvirt.Root}/var/lib/libvirt/qemu/save/vm.save", $"{site.Defined.Root}");

        Assert.Contains("resumes without this change", Assert.Single(site.Attach("logs").Warnings!));
    }

    [Fact]
    public void The_first_virtio_disk_beside_others_gets_a_warning_that_names_their_bus()
    {
        site.CreateDisk("logs");
        site.Detach("db");
        Assert.Null(site.Attach(new PlugDiskRequest("vm", "db", Bus: "sata")).Warnings);

        Assert.EndsWith("--bus sata", Assert.Single(site.Attach("logs").Warnings!));
    }

    [Fact]
    public void A_medium_prefers_an_empty_drive_and_otherwise_names_the_one_that_it_replaces()
    {
        Array.ForEach(["installer", "drivers", "tools"], name => site.CreateDisk(name));
        Assert.Equal("sda", site.Attach("installer", cdrom: true).Target);
        Assert.Equal("sdb", site.Attach(new PlugDiskRequest("vm", "drivers", Cdrom: true, Bus: "scsi")).Target);
        site.Detach("drivers");
        site.Start();

        var inserted = Outcome(site.Attach("drivers", cdrom: true));
        Assert.Equal(("sdb", true), (inserted.Target, inserted.Live));
        Assert.Contains("'installer' stays in sda", inserted.Warning);
        Assert.Equal(("sda", true, null), Outcome(site.Attach("installer", cdrom: true)));
        Assert.Contains("replaces the medium 'installer' in sda", Outcome(site.Attach("tools", cdrom: true)).Warning);

        static (string Target, bool Live, string? Warning) Outcome(PlugDiskReply reply) =>
            (reply.Target, reply.Live, reply.Warnings?.Single());
    }

    [Fact]
    public void A_disk_that_another_host_writes_to_is_not_plugged_in()
    {
        var logs = site.CreateDisk("logs");
        site.Site.World.Await(site.Site.World.Spm.CallAsync(node => node.ActivateAsync(logs, readOnly: false)));
        site.Start();

        Assert.Throws<Refusal>(() => site.Attach("logs"));

        Assert.All([site.Libvirt.Running!, site.Defined], domain => Assert.Equal(2, domain.Disks.Count));
    }

    [Fact]
    public void A_medium_goes_into_the_drive_of_a_running_guest_and_is_ejected_from_it()
    {
        var iso = site.CreateDisk("iso");
        site.Start();

        Assert.Equal("sda", site.Attach("iso", cdrom: true).Target);
        Assert.Equal(site.Host.SocketOf(iso), Drive(site.Libvirt.Running!, "sda").Layers[0].Path);
        Assert.Contains(site.Attachments, one => one.State == AttachmentState.Reader);

        site.Detach("iso");
        Assert.All([site.Libvirt.Running!, site.Defined], domain => Assert.Empty(Drive(domain, "sda").Layers));
    }

    [Fact]
    public void A_disk_that_the_guest_does_not_release_leaves_only_the_definition()
    {
        site.Start();
        site.Libvirt.KeepsDisks = true;

        Assert.Contains("has not released vda", Assert.Throws<Refusal>(() => site.Detach("db")).Message);

        Assert.DoesNotContain(site.Defined.Disks, disk => disk.Target == "vda");
        Assert.Contains(GuestWorld.Disk, site.Host.Written);
    }

    [Fact]
    public void A_registered_guest_saves_a_new_disk_in_its_record()
    {
        var id = site.Ask(new GetVolumeRequest(site.CreateDisk("logs"))).DiskId;
        site.Site.Step(site.Host, new Register("vm"));

        site.Attach("logs");

        Assert.Equal([GuestWorld.Disk, id], site.Site.Step(site.Host, new Find("vm")).Guest!.Disks);
    }
}

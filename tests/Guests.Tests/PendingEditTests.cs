using System.Xml.Linq;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Records;
using OvirtSpm.Guests.References;
using OvirtSpm.Guests.Store;
using OvirtSpm.Guests.Tests.Model;
using static OvirtSpm.Guests.Tests.Model.GuestSite;

namespace OvirtSpm.Guests.Tests;

/// <summary>A running guest is backed up after its definition was changed for the next start.</summary>
public sealed class PendingEditTests : IDisposable
{
    readonly GuestSite site = new();

    public void Dispose() => site.Dispose();

    [Fact]
    public void A_backup_has_the_access_mode_of_the_running_guest_and_not_that_of_its_next_start()
    {
        var (host, xml) = (site.World.Source, Xml("", Disks[0]));
        host.Libvirt.Define(site.Render(host, DomainXml.Parse(xml)));
        site.Step(host, new Register("vm"));
        site.Start(host);
        host.Libvirt.Define(PortableXml.Edit(DefinedOn(host)!, copy => copy.Disks[0].Element.Add(new XElement("readonly"))));

        site.Step(host, new SetDisk("vm", ["vda"]));

        Assert.False(Assert.Single(GuestArchive.Read(site.Step(host, new Export("vm")).Data).Definition.Disks).ReadOnly);
        site.Stop(host);
        Assert.Contains("no writable disk", Assert.Throws<Refusal>(() => site.Start(host)).Message);
        site.Unregister(host);
    }

    [Theory]
    [InlineData("<os><nvram template='small'>/moved.fd</nvram></os>")]
    [InlineData("<os><nvram template='large'/></os>")]
    [InlineData("<os/>")]
    public void A_backup_has_the_firmware_of_the_running_guest(string next)
    {
        var host = site.World.Source;
        var running = Xml("", Disks[0], "<os><nvram template='small'/></os><features><smm/></features>");
        host.Libvirt.Run(site.Render(host, DomainXml.Parse(running)));
        Array.ForEach(FilesOf(host), file => ScriptedLibvirt.Write(file, "keys"));
        var edited = PortableXml.Edit(DomainXml.Parse(Xml("", Disks[0], next)), copy => copy.Root.Descendants("tpm").Remove());
        host.Libvirt.Define(site.Render(host, edited));

        var archive = GuestArchive.Read(site.Step(host, new Export("vm")).Data);

        Assert.Equal(["keys", "keys"], archive.Firmware.Files.Values.Select(System.Text.Encoding.UTF8.GetString));
        Assert.Equal("small", FirmwareOrigin.Of(archive.Definition, FirmwareState.Nvram).Template);
        Assert.Single(PortableXml.EmulatedTpms(archive.Definition.Root));
        Assert.Single(archive.Definition.Root.Descendants("smm"));
    }

    [Fact]
    public void A_disk_that_only_the_running_guest_has_brings_its_controller_and_no_IO_thread()
    {
        var (host, defined) = (site.World.Source, DomainXml.Parse(Xml("", Disks[0])));
        var disk = XElement.Parse(DiskXml("sda", Disks[1]));
        disk.Add(XElement.Parse("<address type='drive' controller='0'/>"));
        var controller = XElement.Parse("<controller type='scsi' index='0' model='virtio-scsi'/>");
        var running = site.Render(host, PortableXml.Edit(defined, copy => copy.Root.Element("devices")!.Add(disk, controller)));
        host.Libvirt.Run(PortableXml.Edit(running, copy => copy.Disks[1].Element.Element("driver")!.SetAttributeValue("iothread", 1)));
        host.Libvirt.Define(site.Render(host, defined));

        var archived = GuestArchive.Read(site.Step(host, new Export("vm")).Data).Definition;

        Assert.Null(Assert.Single(archived.Disks, one => one.Target == "sda").Driver("iothread"));
        Assert.Equal("virtio-scsi", Assert.Single(archived.Root.Descendants("controller")).Attribute("model")?.Value);
    }

    [Fact]
    public void A_backup_has_the_running_definition_if_libvirt_rejects_the_next_one_with_the_disks_in_use()
    {
        var host = site.World.Source;
        var running = Xml("", Disks[0], "<os><type machine='pc'/></os>").Replace("vda", "hda");
        host.Libvirt.Run(site.Render(host, DomainXml.Parse(running)));
        host.Libvirt.Define(site.Render(host, DomainXml.Parse(Xml("", Disks[0], "<os><type machine='q35'/></os>"))));

        var reply = site.Step(host, new Export("vm"));

        var archived = GuestArchive.Read(reply.Data).Definition;
        Assert.Equal("pc", archived.Root.Element("os")!.Element("type")!.Attribute("machine")!.Value);
        Assert.Equal("hda", Assert.Single(archived.Disks).Target);
        Assert.Contains("lacks the edits", Assert.Single(reply.Warnings!));
    }

    [Fact]
    public void A_backup_of_the_running_definition_is_not_tied_to_the_processor_of_this_host()
    {
        var host = site.World.Source;
        var running = Xml("", Disks[0], "<os firmware='efi'/><cpu mode='custom'><model>EPYC</model></cpu>");
        host.Libvirt.Run(site.Render(host, DomainXml.Parse(running)));
        host.Libvirt.Define(site.Render(host, DomainXml.Parse(Xml("", Disks[0], "<os/><cpu mode='host-model'/>"))));

        var archived = GuestArchive.Read(site.Step(host, new Export("vm")).Data).Definition.Root;

        Assert.NotNull(archived.Element("os")!.Attribute("firmware"));
        Assert.Equal(("host-model", false), (archived.Element("cpu")!.Attribute("mode")!.Value, archived.Element("cpu")!.HasElements));
    }

    [Fact]
    public void Removing_a_disk_that_was_just_attached_is_an_edit()
    {
        var host = site.World.Source;
        host.Libvirt.Define(site.Render(host, DomainXml.Parse(Xml("", Disks[0]))));
        site.Step(host, new Register("vm"));
        var disk = XElement.Parse(DiskXml("vdb", Disks[1]));
        host.Libvirt.Define(site.Render(host, PortableXml.Edit(DefinedOn(host)!, copy => copy.Root.Element("devices")!.Add(disk))));
        site.Step(host, new SetDisk("vm", ["vdb"]));
        host.Libvirt.Define(PortableXml.Edit(DefinedOn(host)!, copy => copy.Disks[1].Element.Remove()));

        site.Start(host);

        Assert.Equal("vda", Assert.Single(DefinedOn(host)!.Disks).Target);
    }

    [Theory]
    [InlineData("<controller type='scsi'/><controller type='pci'/>", true)]
    [InlineData("<controller type='scsi' model='virtio-scsi'/><controller type='pci'/>", false)]
    public void Another_order_of_the_controllers_is_no_edit(string migrated, bool isSame)
    {
        var registered = DomainXml.Parse(RegisteredSource.QueryFor("<controller type='pci'/><controller type='scsi'/>"));

        var print = DeviceLayout.SortedFingerprint(DomainXml.Parse(RegisteredSource.QueryFor(migrated)));

        Assert.Equal(isSame, print == DeviceLayout.SortedFingerprint(registered));
    }

    [Theory]
    [InlineData("scsi", "1")]
    [InlineData("ide", "0")]
    public void An_added_disk_gets_another_unit_only_if_its_own_is_taken_on_its_bus(string bus, string unit)
    {
        static string Drive(string name, string bus) => $"<disk><target dev='{name}' bus='{bus}'/><address type='drive' unit='0'/></disk>";
        var domain = DomainXml.Parse(RegisteredSource.QueryFor(Drive("sdb", "scsi")));

        PortableXml.SetDisk(domain, "sda", new(XElement.Parse(Drive("sda", bus))));

        Assert.Equal(["0", unit], domain.Root.Descendants("address").Attributes("unit").Select(one => one.Value));
    }

    [Theory]
    [InlineData("<os><boot dev='hd'/></os>", "", 1)]
    [InlineData("<os/>", "<boot order='1'/>", 1)]
    [InlineData("<os/>", "<boot order='2'/>", 2)]
    public void An_added_disk_keeps_its_boot_order_only_if_that_is_free(string os, string ofOther, int expected)
    {
        var domain = DomainXml.Parse(Xml("", Disks[0], os).Replace("</disk>", $"{ofOther}</disk>", StringComparison.Ordinal));

        PortableXml.SetDisk(domain, "vdb", new(XElement.Parse("<disk><target dev='vdb'/><boot order='1'/></disk>")));

        Assert.Equal(expected, domain.Root.Descendants("boot").Count());
    }
}

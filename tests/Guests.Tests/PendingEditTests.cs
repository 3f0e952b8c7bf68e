using System.Xml.Linq;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Definitions;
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
        site.Step(host, DefinitionAction.Register);
        site.Start(host);
        host.Libvirt.Define(PortableXml.Edit(DefinedOn(host)!, copy => copy.Disks[0].Element.Add(new XElement("readonly"))));

        site.Step(host, new(DefinitionAction.SetDisk, "vm", Names: ["vda"]));

        Assert.False(Assert.Single(GuestArchive.Read(site.Step(host, DefinitionAction.Export).Data).Definition.Disks).ReadOnly);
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

        var archive = GuestArchive.Read(site.Step(host, DefinitionAction.Export).Data);

        Assert.Equal(["keys", "keys"], archive.Firmware.Files.Values.Select(System.Text.Encoding.UTF8.GetString));
        Assert.Equal("small", FirmwareOrigin.Of(archive.Definition, FirmwareState.Nvram).Template);
        Assert.Single(PortableXml.EmulatedTpms(archive.Definition.Root));
        Assert.Single(archive.Definition.Root.Descendants("smm"));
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

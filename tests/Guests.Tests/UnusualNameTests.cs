using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Records;
using OvirtSpm.Guests.Tests.Model;
using static OvirtSpm.Guests.Tests.Model.GuestSite;

namespace OvirtSpm.Guests.Tests;

/// <summary>Guests whose names are special in XML, in a file name or to libvirt.</summary>
public sealed class UnusualNameTests : IDisposable
{
    readonly GuestSite site = new();

    GuestHost Host => site.World.Source;

    public void Dispose() => site.Dispose();

    [Theory]
    [InlineData("R&D")]
    [InlineData("Ann's \"<db>\"")]
    [InlineData(".hidden")]
    [InlineData("-x 100%?#+é")]
    [InlineData("driver")]
    public void A_guest_is_registered_started_and_stopped(string name)
    {
        var domain = PortableXml.Edit(DomainXml.Parse(Xml("", Disks[0])), copy => copy.Root.SetElementValue("name", name));
        Host.Libvirt.Define(site.Render(Host, domain));
        Host.Libvirt.Release = ended => Host.CallAsync(node => node.Libvirt!.HookAsync(new("release", $"{ended.Root}")));
        ScriptedLibvirt.Write($"{Host.Folder.Root}/run/libvirt/qemu/driver.pid", "1");
        site.Step(Host, new Register(name));
        Assert.False(Host.Folder.HasProcess(name));

        var defined = DefinedOn(Host)!;
        site.Step(Host, After(site.Hook(Host, "prepare", $"{defined.Root}"), Uuid, $"{defined.Root}"));
        Host.Libvirt.Run(defined);
        Assert.True(Host.Folder.HasProcess(name));
        site.World.Await(Host.CallAsync(node => node.GuestControl!.StopAsync(name, new(Force: true))));

        Assert.Null(Host.Libvirt.Running);
        Assert.Equal([name], Host.Folder.Published);
    }
}

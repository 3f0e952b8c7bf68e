using OvirtSpm.DataPath.Disks;
using static OvirtSpm.Guests.Tests.LibvirtSite;

namespace OvirtSpm.Guests.Tests;

/// <summary>A stopped guest's definition has the paths of the domain from which its disk has just been moved.</summary>
public sealed class RelinkingTests : IDisposable
{
    readonly LibvirtSite site = new();

    public void Dispose() => site.Dispose();

    [Fact]
    public void The_drive_gets_the_new_path_and_keeps_its_identity()
    {
        DefineWith($"/run/spm/old/disks/db.{GuestWorld.Disk}");

        FollowMove();

        var drive = Drive(site.Defined, "vdx");
        Assert.Equal(site.Host.SocketOf(GuestWorld.Disk), drive.Layers[0].Path);
        Assert.Equal("kept", drive.Element.Element("serial")?.Value);
        Assert.Null(drive.Driver("io"));
    }

    [Theory]
    [InlineData("/run/spm/old/disks/db.d15cd15c-0000-4000-8000-000000000099")]
    [InlineData($"/run/spm/old/disks/db.{GuestWorld.Disk}.external")]
    public void Another_disk_of_that_name_and_an_external_snapshot_stay(string path)
    {
        DefineWith(path);

        FollowMove();

        Assert.Equal(path, Drive(site.Defined, "vdx").Layers[0].Path);
    }

    [Fact]
    public void Attaching_the_disk_corrects_the_drive_instead_of_adding_one()
    {
        DefineWith($"/run/spm/old/disks/db.{GuestWorld.Disk}");

        Assert.Equal("vdx", site.Attach("db").Target);

        Assert.Equal(site.Host.SocketOf(GuestWorld.Disk), Assert.Single(site.Defined.Disks).Layers[0].Path);
    }

    void FollowMove() => site.Call(guests => guests.FollowMoveAsync(new(GuestWorld.Disk)));

    void DefineWith(string path) => site.Libvirt.Define(DomainXml.Parse($"""
        <domain><name>vm</name><uuid>{site.Defined.Uuid}</uuid><devices>
        <disk type='block' device='disk'><driver name='qemu' type='qcow2' cache='none' io='native'/><source dev='{path}'/>
        <target dev='vdx' bus='virtio'/><serial>kept</serial></disk></devices></domain>
        """));
}

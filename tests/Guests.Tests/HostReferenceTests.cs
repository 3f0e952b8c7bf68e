using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Definitions;

namespace OvirtSpm.Guests.Tests;

public sealed class HostReferenceTests
{
    [Theory]
    [InlineData("<devices><disk type='block'><source dev='/dev/sda'/></disk></devices>", "/dev/sda in <disk>")]
    [InlineData("<devices><disk type='network'><source protocol='nbd'><host name='nas'/></source></disk></devices>", "nbd nas")]
    [InlineData("<devices><serial type='file'><source path='relative'/></serial></devices>", "relative in <serial>")]
    [InlineData("<devices><hostdev type='pci'><source><address bus='3'/></source></hostdev></devices>", "<hostdev> with pci 3")]
    [InlineData("<devices><emulator>/usr/bin/qemu-system-/../sh</emulator></devices>", "/../sh in <emulator>")]
    [InlineData("<os><nvram template='/srv/secret'>/srv/vars</nvram></os>", "/srv/secret in <nvram>")]
    [InlineData("<os><kernel>/boot/vmlinuz</kernel></os>", "/boot/vmlinuz in <kernel>")]
    [InlineData("<seclabel type='static' model='dac'><label>root:root</label></seclabel>", "<seclabel> with static dac")]
    [InlineData("<q:commandline xmlns:q='http://libvirt.org/schemas/domain/qemu/1.0'><q:arg value='-s'/></q:commandline>", "line> with -s")]
    public void Each_reference_to_the_host_is_listed(string xml, string expected) =>
        Assert.EndsWith(expected, Assert.Single(HostReferences.Of(Domain(xml))));

    [Fact]
    public void An_ordinary_guest_has_none() => Assert.Empty(HostReferences.Of(Domain($"""
        <description>/srv is its data</description><resource><partition>/machine</partition></resource>
        <os><loader readonly='yes'>/usr/share/OVMF/CODE.fd</loader><nvram template='/usr/share/OVMF/VARS.fd'>/var/lib/vars</nvram></os>
        <devices><emulator>/usr/bin/qemu-system-x86_64</emulator><rng><backend model='random'>/dev/urandom</backend></rng>
        <disk><source image='{GuestWorld.Disk}' alias='/db'/><target dev='vda'/></disk><serial type='pty'/>
        <interface type='bridge'><source bridge='br0'/></interface><tpm><backend type='emulator'/></tpm></devices>
        """)));

    [Theory]
    [InlineData("<os><nvram type='block'><source dev='/dev/sdb'/></nvram></os>", "UEFI variables")]
    [InlineData("<devices><tpm><backend type='emulator'><source type='dir' path='/srv/tpm'/></backend></tpm></devices>", "TPM")]
    public void Firmware_in_an_unknown_location_is_reported_and_not_guessed(string xml, string part)
    {
        var domain = Domain(xml);
        Assert.Equal(new FirmwareFiles(null, null), FirmwareFiles.Of(domain, ""));
        Assert.Contains(part, Assert.Single(FirmwareFiles.Unlocated(domain)));
        Assert.Contains(part, Assert.Single(FirmwareFiles.UseDefaults(domain)));
        Assert.Empty(FirmwareFiles.Unlocated(domain));
    }

    static DomainXml Domain(string xml) => DomainXml.Parse($"<domain><name>vm</name><uuid>{Guid.AllBitsSet}</uuid>{xml}</domain>");
}

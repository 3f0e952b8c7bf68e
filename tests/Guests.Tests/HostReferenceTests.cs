using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Definitions;
using OvirtSpm.Guests.Records;
using OvirtSpm.Guests.Store;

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
    [InlineData("<os><loader type='pflash'>/usr/share/OVMF/CODE.fd</loader></os>", "CODE.fd in <loader>")]
    [InlineData("<devices><memory model='nvdimm'><source><path>srv/file</path></source></memory></devices>", "srv/file in <memory>")]
    [InlineData("<devices><disk type='network'><source image='x' protocol='nbd'/></disk></devices>", "x nbd")]
    [InlineData("<devices><disk type='volume'><source dev='' pool='images' volume='a'/></disk></devices>", "images a")]
    [InlineData("<devices><disk type='block'><source dev='dev/sda'/></disk></devices>", "dev/sda in <disk>")]
    [InlineData("<devices><interface type='client'><source port='25'/></interface></devices>", "<interface> with client 25")]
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

    [Theory]
    [InlineData(79, 0, false)]
    [InlineData(79, 4, true)] // A data file.
    [InlineData(14, 2, true)] // A backing file.
    public void H17_an_archived_NVRAM_cannot_name_another_file(int offset, byte value, bool isRefused)
    {
        // From 'qemu-img create -f qcow2 FILE 528K'.
        const string Header = "514649fb000000030000000000000000000000000000001000000000000840000000000000000001000000000003000000000000"
            + "000100000000000100000000000000000000000000000000000000000000000000000000000000000000000000000004000000700000000000000000";
        byte[] nvram = [.. Convert.FromHexString(Header), .. new byte[4096]];
        nvram[offset] = value;
        var archive = new GuestArchive(Domain("<os><nvram format='qcow2'/></os>"), new FirmwareState([new("nvram", nvram)]));

        Assert.Equal(isRefused, Record.Exception(() => DefinitionGate.FromArchive(archive, new())) is Refusal);
    }

    [Fact]
    public void An_archive_with_a_disk_without_a_target_is_not_restorable()
    {
        var archive = new GuestArchive(Domain("<devices><disk/></devices>"), FirmwareState.Empty);

        Assert.Contains("<target", Assert.Throws<Refusal>(() => DefinitionGate.RequireRestorable(archive)).Message);
    }

    static DomainXml Domain(string xml) => DomainXml.Parse($"<domain><name>vm</name><uuid>{Guid.AllBitsSet}</uuid>{xml}</domain>");
}

using System.Xml.Linq;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Records;

namespace OvirtSpm.Guests.Tests;

/// <summary>What a clone, a rename and <c>spm guest set</c> change in a definition.</summary>
public sealed class DefinitionEditTests
{
    const string Uuid = "0a1b2c3d-0000-4000-8000-000000000001";

    [Theory]
    [InlineData("web1", "", "ds=nocloud;h=web1;i=" + Uuid + ";dsmode=net")]
    [InlineData("web1", "ds=nocloud;i=old;s=http://192.0.2.1/a/;h=old", "ds=nocloud;h=web1;i=" + Uuid + ";s=http://192.0.2.1/a/")]
    [InlineData("web1", "ds=nocloud-net;instance-id=old;seedfrom=/a/", "ds=nocloud-net;h=web1;i=" + Uuid + ";seedfrom=/a/")]
    [InlineData("Büro_1; s=x.Example.org.", "", "ds=nocloud;h=b-ro-1-s-x.example.org;i=" + Uuid + ";dsmode=net")]
    [InlineData("店", "", "ds=nocloud;h=guest-0a1b2c3d;i=" + Uuid + ";dsmode=net")]
    public void A_clone_gets_its_name_and_UUID_into_the_serial(string name, string serial, string expected)
    {
        var domain = Domain(serial == "" ? "" : Serial(serial), name);

        NoCloudSerial.Renew(domain);

        Assert.Equal(expected, NoCloudSerial.Of(domain));
    }

    [Fact]
    public void A_serial_on_the_command_line_of_QEMU_is_renewed_there()
    {
        var domain = Domain($"<commandline xmlns='{DomainXml.Qemu}'><arg value='-smbios'/>"
            + "<arg value='type=1,serial=ds=nocloud;h=old;s=/a/,sku=x'/></commandline>");

        NoCloudSerial.Renew(domain);

        Assert.Contains($"type=1,serial=ds=nocloud;h=web;i={Uuid};s=/a/,sku=x", $"{domain.Root}");
        Assert.Null(domain.Root.Element("sysinfo"));
    }

    [Fact]
    public void A_serial_of_another_kind_is_named()
    {
        Assert.Contains("'LIC-7'", NoCloudSerial.ObstacleIn(Domain(Serial("LIC-7"))));
        Assert.Contains("of its host", NoCloudSerial.ObstacleIn(Domain("<os><smbios mode='host'/></os>")));
    }

    [Theory]
    [InlineData("web", "shop")]
    [InlineData("chosen", "chosen")]
    public void A_rename_keeps_the_instance_id_and_frees_the_paths_of_the_former_name(string host, string expected)
    {
        var domain = Domain(Serial($"ds=nocloud;h={host};i=first") + "<devices><serial type='file'><source path='/log/web/a-web.log'/>"
            + "<log file='/log/cobweb.log'/></serial></devices>");
        domain.Root.Element("os")!.Add(new XElement("nvram", "/var/lib/libvirt/qemu/nvram/web_VARS.fd"));

        var renamed = RenamedDefinition.Of(domain, "shop");

        Assert.Equal($"ds=nocloud;h={expected};i=first", NoCloudSerial.Of(renamed));
        Assert.Equal("/var/lib/libvirt/qemu/nvram/shop_VARS.fd", FirmwareFiles.Of(renamed, "").Nvram);
        Assert.Matches("(?s)/log/web/a-shop.log.*/log/cobweb.log", $"{renamed.Root}");
    }

    [Theory]
    [InlineData(8, "2 2 2")]
    [InlineData(6, "1 3 2")]
    [InlineData(3, "1 3 1")]
    public void A_topology_follows_the_number_of_processors(int count, string expected)
    {
        var domain = Domain("<vcpu>4</vcpu><cpu><topology sockets='2' cores='1' threads='2'/></cpu>");

        var topology = GuestHardware.With(domain, null, count).Root.Descendants("topology").Single();

        Assert.Equal(expected, string.Join(' ', topology.Attributes().Select(level => level.Value)));
    }

    [Fact]
    public void A_single_NUMA_cell_and_the_balloon_follow_and_the_room_for_hot_plugs_stays()
    {
        var domain = Domain("<memory>65536</memory><currentMemory>32768</currentMemory><vcpu current='2'>16</vcpu>"
            + "<cpu><numa><cell cpus='0-15' memory='64' unit='MiB'/></numa></cpu>");

        var changed = GuestHardware.With(domain, 48 << 20, 4);

        Assert.Equal((4, "16"), (GuestHardware.CpusOf(changed), changed.Root.Element("vcpu")!.Value));
        Assert.Equal(48 << 20, GuestMemory.Of(changed).Bytes);
        Assert.Equal(48 << 20, GuestMemory.BytesIn(changed.Root.Element("currentMemory")));
    }

    [Theory]
    [InlineData("", 4096, 1, "with its unit")]
    [InlineData("", 1 << 30, 0, "0 processors")]
    [InlineData("<cpu><numa><cell memory='1'/><cell memory='1'/></numa></cpu>", 1 << 30, 1, "several NUMA cells")]
    [InlineData("<memtune><hard_limit unit='MiB'>512</hard_limit></memtune>", 1 << 30, 1, "<hard_limit> of 512 MiB")]
    public void A_change_that_libvirt_would_ignore_or_that_kills_the_guest_is_refused(string xml, long bytes, int cpus, string words) =>
        Assert.Contains(words, Assert.Throws<Refusal>(() => GuestHardware.With(Domain(xml), bytes, cpus)).Message);

    static string Serial(string text) =>
        $"<sysinfo type='smbios'><system><entry name='serial'>{text}</entry></system></sysinfo><os><smbios mode='sysinfo'/></os>";

    static DomainXml Domain(string content, string name = "web") =>
        DomainXml.Parse($"<domain><name>{name}</name><uuid>{Uuid}</uuid>{content}</domain>");
}

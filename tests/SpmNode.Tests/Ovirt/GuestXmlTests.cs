using System.Xml.Linq;
using System.Xml.XPath;
using OvirtSpm.Formats.Ovirt;
using OvirtSpm.Workflows.Ovirt;

namespace OvirtSpm.SpmNode.Tests.Ovirt;

public sealed class GuestXmlTests
{
    static readonly TargetHost host = new(true, ["pc", "q35", "pc-i440fx-7.2"], ["vga", "vnc"], ["ovirtmgmt"], ["default"])
    {
        Mapped = new() { ["Lab net"] = "default" },
        HasZone = zone => zone is "Europe/Berlin" or "Asia/Kolkata" or "Asia/Calcutta",
        Enlightenments = ["relaxed", "vpindex", "runtime", "synic", "stimer", "reset", "tlbflush", "ipi"],
    };

    static readonly OvfSample plain = new(1, "vm");

    [Theory]
    [InlineData("BiosType", "0", "os/type/@machine | os/@firmware", "pc")]
    [InlineData("BiosType", "1", "os/type/@machine | os/@firmware", "q35")]
    [InlineData("BiosType", "2", "os/@firmware | os//@enabled", "efi no no")]
    [InlineData("BiosType", "3", "os//@enabled | features/smm/@state", "yes yes on")]
    [InlineData("CustomEmulatedMachine", "pc-i440fx-rhel7.6.0", "os/type/@machine", "pc")]
    [InlineData("CustomEmulatedMachine", "pc-i440fx-7.2", "os/type/@machine", "pc-i440fx-7.2")]
    [InlineData("CustomCpuName", "Broadwell,+ssbd,-hle", "cpu/model | cpu/feature/@*", "Broadwell require ssbd disable hle")]
    [InlineData("UseHostCpu", "true", "cpu/@mode", "host-passthrough")]
    [InlineData("TimeZone", "W. Europe Standard Time", "clock/@*", "timezone Europe/Berlin")]
    [InlineData("TimeZone", "Asia/Calcutta", "clock/@*", "timezone Asia/Kolkata")]
    [InlineData("TimeZone", "India Standard Time", "clock/@*", "timezone Asia/Kolkata")]
    [InlineData("TimeZone", "Asia/Katmandu", "clock/@*", "utc")]
    [InlineData("Origin", "3", "pm/*/@enabled", "no no")]
    [InlineData("TimeZone", "/etc/shadow", "clock/@*", "utc")]
    [InlineData("SerialNumberPolicy", "1", "sysinfo//entry[@name='serial']", "00000001-cccc-4ccc-8ccc-cccccccccccc")]
    [InlineData("Description", "&lt;/description>&amp;", "description", "</description>&")]
    [InlineData("kernel_url", "/etc/shadow", "os/kernel", "")]
    public void A_setting_is_translated(string setting, string value, string path, string expected) =>
        Assert.Equal(expected, Values(plain with { Settings = $"<{setting}>{value}</{setting}>" }, path));

    [Theory]
    [InlineData("true", "highly available")]
    [InlineData("false", "")]
    public void High_availability_becomes_the_mark_for_restarts(string flag, string expected) => Assert.Equal(expected, Values(
        plain with { Settings = $"<AutoStartup>{flag}</AutoStartup><Description>highly available</Description>" },
        "description[../metadata/*[local-name()='restart' and namespace-uri()='urn:ovirt-spm:restart']]"));

    [Fact]
    public void Disks_are_in_the_engines_order_with_their_serials_and_distinct_addresses()
    {
        const string First = "<rasd:Address>{type=drive, bus=0, controller=0, target=0, unit=0}</rasd:Address>";
        var vm = plain.WithDisk(1, "d10", bus: "VirtIO_SCSI").WithDisk(2, "d9", bus: "VirtIO_SCSI", attributes: "ovf:pass-discard='true'")
            .WithDisk(3, "z", bus: "VirtIO_SCSI", item: First).WithDisk(4, "zz", bus: "VirtIO_SCSI", attributes: "ovf:boot='true'")
            .WithDisk(5, "spare", item: "<IsPlugged>false</IsPlugged>");

        Assert.Equal(string.Join(' ', new[] { 4, 3, 2, 1 }.Select(OvfSample.Image)), Values(vm, "//serial"));
        Assert.Equal("sda 1 sdb 0 sdc 2 sdd 3", Values(vm, "//disk/target/@dev | //@unit[../@type]"));
        Assert.Equal("ignore ignore unmap ignore", Values(vm, "//@discard"));
        Assert.Equal("sda virtio-scsi", Values(vm, "//disk[boot]/target/@dev | //controller/@model"));
    }

    [Fact]
    public void Network_interfaces_keep_their_addresses_even_against_another_device()
    {
        var vm = plain.With(0, "rng", "virtio", OvfSample.Pci(3)).WithNic(1, "ovirtmgmt", OvfSample.Pci(3))
            .WithNic(2, "Lab net", "<rasd:Linked>false</rasd:Linked>").WithNic(3, "");

        Assert.Equal("bridge ovirtmgmt up 0x03 network default down ethernet down",
            Values(vm, "//interface/@type | //interface/source/@* | //link/@state | //@slot"));
    }

    [Fact]
    public void A_host_without_SPICE_gets_one_VNC_console_on_loopback() => Assert.Equal("vga vnc yes 127.0.0.1", Values(
        plain.With(20, "video", "qxl").With(26, "graphics", "spice").With(26, "graphics", "vnc"), "//video/model/@type | //graphics/@*"));

    [Theory]
    [InlineData("rhel_6x64", 1, 6)]
    [InlineData("rhel_5", 2, 6)]
    [InlineData("rhel_6x64", 0, 0)]
    [InlineData("rhel_7x64", 1, 0)]
    public void Every_virtio_device_of_an_old_system_on_q35_is_transitional(string system, int firmware, int expected)
    {
        var vm = (plain with { System = system, Settings = $"<BiosType>{firmware}</BiosType>" }).WithDisk(1, "a")
            .WithDisk(2, "b", bus: "VirtIO_SCSI").WithNic(1, "ovirtmgmt").With(0, "rng", "virtio").With(0, "balloon", "memballoon");

        Assert.Equal(expected, Values(vm, "//@*").Split(' ').Count(value => value == "virtio-transitional"));
    }

    [Fact]
    public void Windows_gets_the_enlightenments_that_the_host_offers() =>
        Assert.Equal("on on", Values(plain with { System = "windows_11" }, "features/hyperv/synic/@state | features/hyperv/stimer/@state"));

    [Fact]
    public void A_watchdog_without_an_action_does_not_reset_the_guest() =>
        Assert.Equal("none", Values(plain.With(0, "watchdog", "watchdog"), "//watchdog/@action"));

    [Theory]
    [InlineData("NumOfIoThreads", "1", "I/O threads")]
    [InlineData("MultiQueuesEnabled", "true", "multiqueue")]
    [InlineData("MaxMemorySizeMb", "4096", "hot plug")]
    [InlineData("TimeZone", "Asia/Katmandu", "its clock runs in UTC")]
    public void A_setting_that_is_not_translated_is_reported(string setting, string value, string expected)
    {
        var vm = plain with { Settings = $"<{setting}>{value}</{setting}>" };
        var review = new VmReview(OvfStore.Read(OvfSample.Store(vm))[0], [], allowsNewTpm: false);

        new GuestXml(review, host).Build();

        Assert.Contains(review.Notes, note => note.Contains(expected));
    }

    static string Values(OvfSample vm, string path)
    {
        var text = $"{new GuestXml(new VmReview(OvfStore.Read(OvfSample.Store(vm))[0], [], allowsNewTpm: false), host).Build()}";
        Assert.DoesNotContain(OvfSample.Password, text);
        return string.Join(' ', ((IEnumerable<object>)XElement.Parse(text).XPathEvaluate(path))
            .Select(found => (found as XAttribute)?.Value ?? ((XElement)found).Value));
    }
}

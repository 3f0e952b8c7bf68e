using OvirtSpm.Formats.Ovirt;
using OvirtSpm.Workflows.Ovirt;

namespace OvirtSpm.Fuzz.Targets;

/// <summary>An OVF of oVirt, from the parser to the libvirt definition.</summary>
sealed class OvfStoreTarget : FuzzTarget
{
    public override IEnumerable<byte[]> Seeds() => new[]
    {
        new OvfSample(1, "web").WithDisk(1, "os", layers: 2, bus: "IDE").WithNic(1, "lan", OvfSample.Pci(3)).With(15, "disk", "cdrom"),
        new OvfSample(2, "db") { Settings = "<BiosType>3</BiosType><TimeZone>UTC</TimeZone><CustomCpuName>a,+b</CustomCpuName>" }
            .WithDisk(2, "os", bus: "VirtIO_SCSI").With(0, "controller", "virtio-scsi", OvfSample.Pci(4)).With(20, "video", "qxl"),
    }.Select(vm => Encoding.UTF8.GetBytes($"{vm}"));

    public override Task<bool> AcceptsAsync(byte[] input)
    {
        var ovfs = OvfStore.Read(OvfSample.Store([(Guid.Empty, Encoding.UTF8.GetString(input))]));
        var site = new OvirtSite([new(Guid.Empty, [], ovfs, [])], allowsNewTpm: true);
        foreach (var review in site.Vms)
        {
            Assert.DoesNotContain($"{VmReport.Of(review, site.Names)}", letter => char.IsControl(letter) && letter is not ('\n' or '\t'));
            if (review.Vm is { } vm && !VmLimits.Obstacles(vm, allowsNewTpm: true).Any())
            {
                var text = $"{new GuestXml(review, new TargetHost(true, [], [], ["lan"], [])).Build()}";
                Assert.Equal(vm.Name, System.Xml.Linq.XElement.Parse(text).Element("name")!.Value);
            }
        }
        return Task.FromResult(ovfs[0].Vm is not null);
    }
}

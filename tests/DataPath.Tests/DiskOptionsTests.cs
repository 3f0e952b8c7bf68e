using System.Xml.Linq;
using OvirtSpm.DataPath.Disks;

namespace OvirtSpm.DataPath.Tests;

/// What a guest is started with: a line that leaves out the qcow2 layer lets it overwrite its image.
public sealed class DiskOptionsTests
{
    static readonly Guid Leaf = Guid.Parse("00000000-0000-0000-0000-000000000001"), Base = Guid.Parse("00000000-0000-0000-0000-000000000002");
    const string Node = "AAAAAAAAAAAAAAAAAAAAAQ";

    [Fact]
    public void A_thin_volume_is_opened_as_qcow2() => Assert.Equal(
        $"-blockdev driver=qcow2,node-name=disk-{Node},discard=unmap,file.discard=unmap,file.driver=nbd,"
        + $"file.node-name=spm-{Node},file.server.type=unix,file.server.path=/run/a.sock,"
        + $"file.export={Leaf},file.reconnect-delay=25 -device virtio-blk-pci,werror=stop,rerror=stop,drive=disk-{Node}",
        QemuDisk.Arguments([new(Leaf, "/run/a.sock", IsDevice: false, IsRaw: false, ReadOnly: false)]));

    [Fact]
    public void A_raw_volume_on_a_device_is_opened_as_raw() => Assert.Equal(
        [$"driver=raw,node-name=disk-{Node},read-only=on,file.driver=host_device,file.node-name=spm-{Node},"
            + "file.filename=/dev/g/v,file.cache.direct=on,file.aio=native"],
        QemuDisk.BlockDevices([new(Leaf, "/dev/g/v", IsDevice: true, IsRaw: true, ReadOnly: true)]));

    /// Two disks of one guest may be made of the same template, and QEMU takes each name once.
    [Fact]
    public void What_is_below_a_disk_comes_first_and_is_named_after_the_disk()
    {
        DiskLayer[] disk = [new(Leaf, "/a", false, false, false), new(Base, "/b", false, IsRaw: true, ReadOnly: true)];
        var options = QemuDisk.BlockDevices(disk);
        Assert.Equal(2, options.Count);
        Assert.StartsWith(
            $"driver=raw,node-name=disk-{Node}.1,read-only=on,discard=unmap,file.discard=unmap,file.driver=nbd,"
            + "file.server.type=unix,file.server.path=/b,", options[0], StringComparison.Ordinal);
        Assert.EndsWith($",backing=disk-{Node}.1", options[1], StringComparison.Ordinal);
        Assert.Equal($"disk-{Node}", QemuDisk.NodeOf(disk));
    }

    [Fact]
    public void A_path_with_a_comma_and_a_space_reaches_QEMU_through_a_shell() => Assert.Contains(
        @",file.server.path=/it'\''s a,,b,", QemuDisk.Arguments([new(Leaf, "/it's a,b", false, false, false)]), StringComparison.Ordinal);

    [Fact]
    public void Libvirt_gets_every_volume_of_the_chain_and_its_end()
    {
        var disk = XElement.Parse(LibvirtDisk.Xml([new(Leaf, "/a", false, false, false), new(Base, "/b", false, IsRaw: true, ReadOnly: true)]));
        Assert.Equal(("network", "qcow2", "stop"), (disk.Attribute("type")!.Value, disk.Element("driver")!.Attribute("type")!.Value, disk.Element("driver")!.Attribute("error_policy")!.Value));
        Assert.Equal("unmap", disk.Element("driver")!.Attribute("discard")!.Value);
        var source = disk.Element("source")!;
        Assert.Equal(("nbd", $"{Leaf}", "/a", "25"), (source.Attribute("protocol")!.Value, source.Attribute("name")!.Value, source.Element("host")!.Attribute("socket")!.Value, source.Element("reconnect")!.Attribute("delay")!.Value));
        var below = disk.Element("backingStore")!;
        Assert.Equal(("raw", "/b"), (below.Element("format")!.Attribute("type")!.Value, below.Element("source")!.Element("host")!.Attribute("socket")!.Value));
        Assert.True(below.Element("backingStore")!.IsEmpty);
    }

    [Fact]
    public void Libvirt_gets_a_mapped_volume_as_a_block_device()
    {
        var disk = XElement.Parse(LibvirtDisk.Xml([new(Leaf, "/dev/g/v", IsDevice: true, IsRaw: false, ReadOnly: true)]));
        Assert.Equal(("block", "/dev/g/v", "none"), (disk.Attribute("type")!.Value, disk.Element("source")!.Attribute("dev")!.Value, disk.Element("driver")!.Attribute("cache")!.Value));
        Assert.NotNull(disk.Element("readonly"));
    }

    [Fact]
    public void A_large_disk_gets_an_L2_cache_and_only_a_device_gets_native_AIO()
    {
        var device = new DiskLayer(Leaf, "/dev/g/v", IsDevice: true, IsRaw: false, ReadOnly: false) { CapacityBytes = 1L << 40 };
        var rawFile = device with { IsDevice = false, IsFile = true, IsRaw = true };

        Assert.Matches($"l2-cache-size={258 << 20},.*file.aio=native", QemuDisk.Arguments([device]));
        Assert.Matches($"native.*l2-cache-size.:{258 << 20}", QemuDisk.Node(device, "n", null).ToJsonString());
        var driver = LibvirtDisk.Element([device]).Element("driver")!;
        Assert.Equal(("native", $"{258 << 20}"), ((string?)driver.Attribute("io"), driver.Element("metadata_cache")!.Value));
        Assert.DoesNotMatch("native|l2-cache|metadata_cache", QemuDisk.Arguments([rawFile]) + LibvirtDisk.Xml([rawFile]));
    }
}

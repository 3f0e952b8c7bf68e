using OvirtSpm.Contracts;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Linux;
using OvirtSpm.Qemu;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.VolumeOps.Devices;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.SpmNode.Tests.Qemu;

public sealed class CopyDurabilityTests : IExtentSpace
{
    const int Bytes = 1 << 20;

    readonly MemoryDevice source = new(Bytes), target = new(Bytes);

    int IExtentSpace.SectorSize => 512;

    VolumeSegment IExtentSpace.Segment(string volume, SegmentReply segment) => new(volume == nameof(source) ? source : target, 0, Bytes);

    /// No commit flushes a device without metadata.
    [Fact]
    public async Task The_device_of_a_copy_is_flushed_before_the_copy_is_done()
    {
        new Random(1).NextBytes(source.Bytes);
        var tool = new QemuImageTool(this, new UnixVolumeServer(), Path.GetTempPath(), TimeProvider.System);
        Task CopyAsync() => tool.CopyAsync([Layer(nameof(source))], Layer(nameof(target)), null, () => true, new Progress<double>(), default);
        await CopyAsync();
        Assert.Equal(source.Bytes, target.Bytes);
        Assert.Equal("flush", target.Calls[^1]);

        target.FailFlushes = true;
        Assert.Equal(RefusalCode.Unavailable, (await Assert.ThrowsAsync<Refusal>(CopyAsync)).Code);
    }

    static ImageLayer Layer(string name) => new(name, VolumeFormat.Raw, Bytes, [new("pv", 0, Bytes)], HasParent: false);
}

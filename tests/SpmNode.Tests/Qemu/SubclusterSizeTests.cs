using OvirtSpm.Formats.Qcow2;
using OvirtSpm.Linux;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Qemu;

[Trait("suite", "formats")]
public sealed class SubclusterSizeTests
{
    [Fact]
    public async Task Estimates_count_a_whole_cluster_for_a_subcluster_and_none_for_long_zeros()
    {
        Tool.Needs("qemu-img");
        using var scratch = new ScratchFile(0);
        var (lower, upper) = (scratch.Path, scratch.Beside("upper"));
        Tool.Run("qemu-img", "create", "-f", "qcow2", lower, "1G");
        Tool.Run("qemu-img", "create", "-f", "qcow2", "-o", "extended_l2=on", "-b", lower, "-F", "qcow2", upper);
        Tool.Run("qemu-io", "-c", "write 4k 4k", "-c", "write 16k 4k", "-c", "write 124k 8k", "-c", "write -z 1028k 100M", upper);
        using var top = ImageFile.Open(upper);
        using var below = ImageFile.Open(lower);

        Assert.Equal(3 << 16, await Qcow2Union.DataBytesAsync(top));
        var estimate = await Qcow2Union.EndAsync(top, below, 1 << 30);
        Assert.InRange(await Qcow2Union.EndAsync(top, below, 1 << 30, writesZeros: true), 100 << 20, 102 << 20);
        Tool.Run("qemu-img", "commit", "-d", upper);
        Assert.InRange(estimate, new FileInfo(lower).Length, 2 << 20);
    }
}

using OvirtSpm.Linux;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.SpmNode.Tests.Qemu;

[Trait("suite", "formats")]
public sealed class RawGrowthTests
{
    const long MiB = 1 << 20;

    /// <remarks>Of the overlay's data, 2 MiB are over holes and 1 MiB is beyond the file. Of its zeros, 3 MiB are over holes.</remarks>
    [Theory]
    [InlineData(true, true, 7, 3)]
    [InlineData(true, false, 7, 6)]
    [InlineData(false, false, 7, 6)]
    [InlineData(false, true, 7, 3)]
    [InlineData(true, false, 16, 1)]
    public async Task Only_the_holes_that_a_merge_writes_to_need_space(bool reportsHoles, bool punches, long allocatedMib, long growthMib)
    {
        Tool.Needs("qemu-img");
        using var scratch = new ScratchFile(0);
        var (lower, upper) = (scratch.Path, scratch.Beside("upper"));
        Tool.Run("qemu-img", "create", "-f", "raw", lower, "16M");
        Tool.Run("qemu-io", "-f", "raw", "-c", "write 2M 7M", lower);
        Tool.Run("qemu-img", "create", "-f", "qcow2", "-b", lower, "-F", "raw", upper, "32M");
        Tool.Run("qemu-io", "-c", "write 0 7M", "-c", "write -z 8M 4M", "-c", "write 20M 1M", upper);
        using var top = ImageFile.Open(upper);
        using var raw = ImageFile.Open(lower);
        var runs = DiskRuns.Around([reportsHoles ? (2 * MiB, 7 * MiB) : (0, 16 * MiB)], 16 * MiB);

        Assert.Equal(growthMib * MiB, await RawGrowth.MeasureAsync(top, raw, runs, allocatedMib * MiB, punches, CancellationToken.None));
    }
}

using OvirtSpm.Tools.Bench;

namespace OvirtSpm.SpmNode.Tests.Bench;

public sealed class TransferResultTests
{
    [Fact]
    public void Each_operation_is_compared_with_the_median_of_its_own_peer()
    {
        static TransferCost Took(double seconds) => new(seconds, seconds / 2, 0, 0, null);
        static TransferPair[] Round(double import, double peer) =>
        [
            new("import", Took(import), Took(peer), null), new("export", Took(3), Took(2), null), new("backup", Took(4), Took(3), Took(5)),
        ];
        TransferPair[] pairs = [.. Round(90, 1), .. Round(4, 9), .. Round(6, 11), .. Round(1, 70)];
        var rows = TransferResult.MediansOf("dense", 1, pairs, Took(20), [7, 1, 9, 5]);
        Assert.Equal(["qemu-img convert", "sha256sum", "import", "export", "backup"], rows.Select(row => row.Operation));
        Assert.Equal([10, 20, 5, 3, 4], rows.Select(row => row.Cost.Seconds));
        Assert.Equal([null, null, 0.5, 1.5, 0.5], rows.Select(row => row.Ratio));
        Assert.All(rows, row => Assert.Equal((row.Ratio, 6), (row.CpuRatio, row.StorageBytesPerSecond)));
    }
}

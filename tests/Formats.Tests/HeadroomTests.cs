using OvirtSpm.Formats.Domain;
using OvirtSpm.Formats.Sizes;

namespace OvirtSpm.Formats.Tests;

public sealed class HeadroomTests
{
    private const long MiB = 1 << 20, GiB = 1 << 30;

    [Theory]
    [InlineData(100, 0, 1500)]
    [InlineData(0, 0, 0)]
    [InlineData(2000, 0, 8192)]
    [InlineData(100, 846, 1024)]
    [InlineData(100, 850, 0)]
    [InlineData(100, 990, 0)]
    public void It_lasts_fifteen_seconds_and_ends_at_the_warning_level(int mibPerSecond, int allocatedGiB, long expectedMiB)
    {
        var pool = new PoolSpace(1000 * GiB, (1000 - allocatedGiB) * GiB, 0, SpaceTags.Default, 128 * MiB);
        Assert.Equal(expectedMiB * MiB, GrowthPolicy.HeadroomBytes(mibPerSecond * MiB, pool.SpareBytes));
    }

    [Fact]
    public void It_leaves_the_reserve_alone() =>
        Assert.Equal(0, new PoolSpace(1000 * GiB, 300 * GiB, 0, SpaceTags.Default with { ReservePercent = 30 }, 128 * MiB).SpareBytes);

    [Fact]
    public void It_raises_the_watermark_and_not_the_chunk()
    {
        var step = GrowthPolicy.Default.Next(10 * GiB, 110 * GiB, 100 * MiB, TimeSpan.Zero, 8 * GiB, headroomBytes: 1500 * MiB);
        Assert.Equal(new GrowthStep((10 * GiB) + (128 * MiB), (10 * GiB) - (1372 * MiB)), step);
    }
}

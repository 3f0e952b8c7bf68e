using OvirtSpm.Monitor.Tests.Doubles;
using OvirtSpm.Monitor.Watermark;

namespace OvirtSpm.Monitor.Tests.Watermark;

public sealed class SustainedGrowthTests
{
    private const long MiB = 1 << 20;

    [Fact]
    public void A_steady_writer_is_measured_in_full_after_five_seconds_and_an_idle_one_not_at_all()
    {
        var writing = Enumerable.Range(0, 6).Select(second => (Second: 30.0 + second, MiB: 100L * second)).Prepend((0, 0)).ToList();
        Assert.Equal(100, Measure(0, writing));
        Assert.Equal(0, Measure(0, [.. writing, (65, 500)]));
    }

    [Fact]
    public void A_burst_counts_as_if_it_had_taken_five_seconds() => Assert.Equal(40, Measure(0, [(0, 0), (0.1, 200)]));

    [Fact]
    public void A_first_write_to_the_end_of_an_old_image_is_no_growth() => Assert.Equal(0, Measure(50_000, [(0, 0), (30, 49_900)]));

    private static double Measure(long allocatedMiB, List<(double Second, long MiB)> samples)
    {
        var growth = new SustainedGrowth(allocatedMiB * MiB, new TestClock());
        samples.ForEach(sample => growth.Observe(sample.MiB * MiB, TimeSpan.FromSeconds(sample.Second).Ticks));
        return growth.BytesPerSecond / MiB;
    }
}

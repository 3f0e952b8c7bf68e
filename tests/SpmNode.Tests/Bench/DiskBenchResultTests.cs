using OvirtSpm.Tools.Bench;

namespace OvirtSpm.SpmNode.Tests.Bench;

public class DiskBenchResultTests
{
    [Fact]
    public void Each_figure_is_the_median_of_its_own()
    {
        static DiskBenchResult Round(double rate, double p99, double processor, double stolen) => new("spm", "write", 4096, 1, rate, p99, processor, stolen);
        Assert.Equal(Round(200, 2, 31, 4), DiskBenchResult.MedianOf([Round(300, 1, 31, 9), Round(100, 2, 50, 0), Round(200, 900, 20, 4)]));
    }

    [Fact]
    public void Stolen_time_is_a_share_of_all_time_in_which_guests_count_once() =>
        Assert.Equal(10, MachineTime.Parse("cpu  150 0 30 210 10 0 0 30 45 0").StolenPercentSince(MachineTime.Parse("cpu  100 0 10 200 0 0 0 20 5 0")));
}

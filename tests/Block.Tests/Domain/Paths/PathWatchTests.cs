using OvirtSpm.Leases;
using OvirtSpm.Node.Metrics;
using OvirtSpm.Storage.Block.Domain.Paths;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Domain.Paths;

public class PathWatchTests
{
    static readonly LeaseTiming Timing = new(TimeSpan.FromSeconds(10), TimeSpan.FromSeconds(60));

    readonly ManualClock clock = new();
    readonly ListLogger log = new();
    readonly ScriptedMultipath multipath = new();
    readonly PathWatch watch;

    public PathWatchTests() => watch = new PathWatch(multipath, () => ["/dev/mapper/lun", "/dev/sdz"], Timing, clock, log);

    [Fact]
    public async Task A_path_that_fails_and_comes_back_is_told_once_each()
    {
        await LookAsync();
        multipath.Failed = ["sda"];
        await LookAsync();
        await LookAsync();
        Assert.Equal(["/dev/mapper/lun: path sda failed, 1 of 2 usable"], log);
        Assert.Equal(["/dev/mapper/lun: 1 of 2 paths failed (sda)"], watch.Warnings.Select(warning => warning.Text));
        Assert.False(watch.HasNoPath("/dev/mapper/lun"));
        multipath.Failed = ["sda", "sdb"];
        await LookAsync();
        Assert.True(watch.HasNoPath("/dev/mapper/lun"));
        Assert.Equal(["/dev/mapper/lun has no usable path: I/O is queued"], watch.Warnings.Select(warning => warning.Text));
        multipath.Failed = [];
        await LookAsync();
        Assert.Equal(["/dev/mapper/lun: path sda is back, 2 of 2 usable", "/dev/mapper/lun: path sdb is back, 2 of 2 usable"], log.TakeLast(2));
        Assert.Empty(watch.Warnings.Select(warning => warning.Text));
    }

    /// While there is no path multipathd counts down, and says only what is left.
    [Fact]
    public async Task What_it_was_told_to_wait_is_remembered_while_it_counts_down()
    {
        await LookAsync();
        Assert.Equal(80, Assert.Single(watch.Current).Describe().QueueSeconds);
        multipath.Failed = ["sda", "sdb"];
        multipath.Limit = new QueueLimit.Unknown("multipathd reports '12 sec'");
        clock.Pass(TimeSpan.FromMinutes(2));
        await LookAsync();
        Assert.Equal(80, Assert.Single(watch.Current).Describe().QueueSeconds);
        multipath.Limit = new QueueLimit.None();
        clock.Pass(TimeSpan.FromMinutes(2));
        await LookAsync();
        Assert.Equal(80, Assert.Single(watch.Current).Describe().QueueSeconds);
    }

    [Fact]
    public async Task A_limit_that_was_read_without_any_path_is_read_again_when_one_returns()
    {
        var configured = multipath.Limit;
        (multipath.Failed, multipath.Limit) = (["sda", "sdb"], new QueueLimit.None());
        await LookAsync();
        (multipath.Failed, multipath.Limit) = ([], configured);
        await LookAsync();
        Assert.Empty(watch.Warnings);
    }

    [Fact]
    public async Task A_failed_path_that_the_kernel_removes_counts_until_another_appears()
    {
        multipath.Failed = ["sda"];
        await LookAsync();
        multipath.Paths = ["sdb"];
        await LookAsync();
        await LookAsync();
        Assert.Equal("/dev/mapper/lun: 1 of 2 paths failed (sda)", Assert.Single(watch.Warnings).Text);
        multipath.Paths = ["sdb", "sdc"];
        await LookAsync();
        Assert.Empty(watch.Warnings);
    }

    [Fact]
    public async Task A_wait_that_does_not_fit_the_lease_is_told_when_it_is_configured()
    {
        multipath.Limit = new QueueLimit.Forever();
        await LookAsync();
        await LookAsync();
        Assert.Contains("indefinitely", Assert.Single(log));
        Assert.Equal(log, watch.Warnings.Select(warning => warning.Text));
        Assert.Equal(1, multipath.Asked);
        multipath.Limit = new QueueLimit.For(TimeSpan.FromSeconds(80));
        clock.Pass(TimeSpan.FromMinutes(1));
        await LookAsync();
        Assert.Empty(watch.Warnings.Select(warning => warning.Text));
    }

    [Fact]
    public async Task A_path_that_was_opened_before_its_multipath_device_existed_is_reported()
    {
        multipath.BypassedPath = "/dev/sdz";
        var early = new PathWatch(multipath, () => ["/dev/sdz"], Timing, clock, log);
        await early.PollAsync(TestContext.Current.CancellationToken);
        Assert.Contains("opened /dev/sdz before /dev/mapper/lun", Assert.Single(early.Warnings).Text);
    }

    [Fact]
    public void Metrics_have_the_paths_of_each_device()
    {
        using var metrics = new NodeMetrics();
        using var page = new MetricsPage(metrics.Meter);
        metrics.Readings = () => new NodeReadings("following", 1, null, null, null, 0, false, Devices: [new PathReading("lun", 1, 3)]);
        var text = page.Read();
        Assert.Contains("spm_device_paths{device=\"lun\",state=\"usable\"} 1\n", text);
        Assert.Contains("spm_device_paths{device=\"lun\",state=\"failed\"} 3\n", text);
    }

    Task LookAsync() => watch.PollAsync(TestContext.Current.CancellationToken);

    sealed class ScriptedMultipath : IMultipath
    {
        public string[] Paths { get; set; } = ["sda", "sdb"];

        public string[] Failed { get; set; } = [];

        public QueueLimit Limit { get; set; } = new QueueLimit.For(TimeSpan.FromSeconds(80));

        public int Asked { get; private set; }

        public string? BypassedPath { get; set; }

        public string? MapOver(string path) => path == BypassedPath ? "/dev/mapper/lun" : null;

        public MultipathMap? Find(string path) => path == "/dev/sdz"
            ? null
            : new("lun", "3600", [.. Paths.Select(name => new LunPath(name, name, !Failed.Contains(name), 0))], Queues: true);

        public Task<QueueLimit> QueueLimitAsync(MultipathMap map, CancellationToken stop)
        {
            Asked++;
            return Task.FromResult(Limit);
        }
    }
}

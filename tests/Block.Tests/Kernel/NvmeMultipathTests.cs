using OvirtSpm.Leases;
using OvirtSpm.Storage.Block.Domain.Paths;
using OvirtSpm.Storage.Block.Kernel;
using OvirtSpm.Storage.Block.Setup;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Kernel;

/// <summary>A namespace with two controllers, in an imitation of sysfs. The laboratory's <c>NvmeTests</c> has the kernel's own.</summary>
public sealed class NvmeMultipathTests : IMultipath, IDisposable
{
    const string Wwid = "uuid.1f0c7a52-3a1e-4d6b-9c55-0a8f1e2d3c4b";

    readonly string root = Directory.CreateTempSubdirectory("spm-sysfs-").FullName;

    public NvmeMultipathTests()
    {
        Put("nvme0n1/wwid", Wwid);
        foreach (var number in (int[])[0, 1])
        {
            Put($"nvme0c{number}n1/wwid", Wwid);
            Put($"nvme0c{number}n1/hidden", "1");
            SetPath(number, "live", "optimized");
            SetTimeouts(number, "off", "600");
            Put($"nvme0n1/device/nvme{number}/transport", "tcp");
        }
    }

    MultipathMap? Map => NvmeMultipath.Find($"{root}/block/nvme0n1");

    public void Dispose() => Directory.Delete(root, recursive: true);

    [Fact]
    public void The_namespace_is_the_only_device_with_its_WWID_and_the_only_candidate()
    {
        Assert.Equal("/dev/nvme0n1", new LunByWwid(root).PathOf($"wwid:{Wwid}"));
        Assert.Equal(["/dev/nvme0n1"], new LunCandidates(root).Paths());
    }

    [Fact]
    public void A_local_drive_has_no_paths_and_is_no_candidate()
    {
        Put("nvme0n1/device/nvme0/transport", "pcie");
        Put("nvme0n1/device/nvme1/transport", "pcie");
        Assert.Null(Map);
        Assert.Empty(new LunCandidates(root).Paths());
    }

    [Theory]
    [InlineData("live", "live", "non-optimized", 2)]
    [InlineData("live", "live", "inaccessible", 2)]
    [InlineData("live", "live", "persistent-loss", 1)]
    [InlineData("live", "connecting", "optimized", 1)]
    [InlineData("resetting", "live", "inaccessible", 0)]
    [InlineData("connecting", "connecting", "optimized", 0)]
    public void A_controller_that_stands_by_is_usable_only_while_another_serves(string first, string second, string access, int usable)
    {
        SetPath(0, first, "optimized");
        SetPath(1, second, access);
        Assert.Equal((2, usable), (Map!.Paths.Count, Map.Usable));
    }

    [Fact]
    public void A_standby_path_is_named_because_the_kernel_queues_while_it_is_connected()
    {
        SetTimeouts(0, "0", "off");
        SetTimeouts(1, "0", "off");
        Assert.Null(QueueAdvice.ForStandby(Map!));

        SetPath(1, "live", "inaccessible");
        var paths = new WatchedDevice("/dev/nvme0n1", Map!, Map!.NvmeLimit!).Describe().Paths;
        Assert.Equal(["nvme0", "nvme1 standby"], paths.Select(path => path.Describe()));
        Assert.Matches(@"1 of 2 paths .* stand by \(nvme1\).*watchdog", QueueAdvice.ForStandby(Map));

        SetPath(0, "connecting", "optimized");
        Assert.Equal((0, true), (Map.Usable, Map.Queues));
    }

    [Fact]
    public void A_controller_that_has_only_other_namespaces_is_no_path()
    {
        Put("nvme0n1/device/nvme2/transport", "tcp");
        Put("nvme0n1/device/nvme2/nvme0c2n11/ana_state", "optimized");
        Assert.Equal(["nvme0", "nvme1"], Map!.Paths.Select(path => path.Name));
    }

    [Theory]
    [InlineData("80", "off", null)]
    [InlineData("off", "60", "after a long outage")]
    [InlineData("80", "600", "after a long outage")]
    [InlineData("off", "600", "queues I/O for 600 s")]
    [InlineData("off", "off", "indefinitely")]
    public void The_controller_that_waits_longest_decides_how_long_IO_is_queued(string fastFail, string loss, string? advice)
    {
        SetTimeouts(0, "5", "off");
        SetTimeouts(1, fastFail, loss);

        var given = QueueAdvice.For(Map!, Map!.NvmeLimit!, new LeaseTiming(TimeSpan.FromSeconds(10), TimeSpan.FromSeconds(60)));

        Assert.Equal(advice is null, given is null);
        Assert.Matches(advice is null ? "^$" : $"{advice}.*nvme0, nvme1.*80 to fast_io_fail_tmo", given ?? "");
    }

    [Fact]
    public async Task A_namespace_that_the_kernel_has_removed_has_only_failed_paths()
    {
        var timing = new LeaseTiming(TimeSpan.FromSeconds(10), TimeSpan.FromSeconds(60));
        var watch = new PathWatch(this, () => ["/dev/nvme0n1"], timing, TimeProvider.System, new ListLogger());
        await watch.PollAsync(default);

        Directory.Delete($"{root}/block/nvme0n1/device", recursive: true);
        await watch.PollAsync(default);

        Assert.Equal(2, Assert.Single(watch.Current).Map.Failed);
        Assert.Contains(watch.Warnings, warning => warning.Text.Contains("no usable path: I/O fails", StringComparison.Ordinal));
    }

    MultipathMap? IMultipath.Find(string path) => Map;

    string? IMultipath.MapOver(string path) => null;

    Task<QueueLimit> IMultipath.QueueLimitAsync(MultipathMap map, CancellationToken stop) => Task.FromResult(map.NvmeLimit!);

    void SetPath(int number, string state, string access)
    {
        Put($"nvme0n1/device/nvme{number}/state", state);
        Put($"nvme0n1/device/nvme{number}/nvme0c{number}n1/ana_state", access);
    }

    void SetTimeouts(int number, string fastFail, string loss)
    {
        Put($"nvme0n1/device/nvme{number}/fast_io_fail_tmo", fastFail);
        Put($"nvme0n1/device/nvme{number}/ctrl_loss_tmo", loss);
    }

    void Put(string file, string text)
    {
        var path = Path.Combine(root, "block", file);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, text + "\n");
    }
}

using System.Diagnostics;
using Microsoft.Extensions.Logging.Abstractions;
using OvirtSpm.DataPath;
using OvirtSpm.Linux.Maps;
using OvirtSpm.Storage.Block.Activation.Mapped;
using OvirtSpm.Storage.Block.Activation.Mapped.Tail;
using OvirtSpm.Tests.Doubles.Activation;
using OvirtSpm.VolumeOps.Devices;

namespace OvirtSpm.Block.Tests.Activation;

/// <summary>A benchmark of the poll for held writes. The maps are simulated, and each poll reads a real counter in sysfs.</summary>
[Trait("suite", "sim")]
public sealed class TailPollCostTests
{
    const int Disks = 200;
    const long Extent = 128L << 20;

    [Fact(Explicit = true)]
    public async Task Each_of_200_idle_disks_is_polled()
    {
        var device = Directory.GetDirectories("/sys/dev/block").Select(Path.GetFileName).Order(StringComparer.Ordinal).LastOrDefault();
        Assert.SkipWhen(device is null, "a block device: the benchmark reads its counters in /sys/dev/block");
        var options = new TailOptions(
            TimeSpan.FromSeconds(10), new GrowthCallback((_, _) => Task.FromResult(GrowthAnswer.Later)), null, NullLogger.Instance);
        var kernels = Enumerable.Range(0, Disks).Select(_ => new FakeDeviceMapper()).ToList();
        var (polls, volumes) = (new long[Disks], new List<TailedVolume>());
        using var counters = new InFlightCounters("/sys/dev/block");
        var poller = new TailPoller(TimeProvider.System);
        foreach (var (number, kernel) in kernels.Index())
        {
            var (own, stack) = Map(kernel);
            kernel.OnInFlight = () =>
            {
                counters.Read(device!);
                polls[number]++;
            };
            volumes.Add(new(kernel, own, stack, "/dev/null", options, poller, TimeProvider.System));
        }

        await Task.Delay(TimeSpan.FromSeconds(5), TestContext.Current.CancellationToken);
        var (cpu, before, watch) = (Environment.CpuUsage.TotalTime, polls.Sum(), Stopwatch.StartNew());
        await Task.Delay(TimeSpan.FromSeconds(15), TestContext.Current.CancellationToken);
        var (share, rate) = ((Environment.CpuUsage.TotalTime - cpu) / watch.Elapsed, (polls.Sum() - before) / watch.Elapsed.TotalSeconds);
        TestContext.Current.SendDiagnosticMessage($"{Disks} disks: {rate:0} polls per second, {share:P1} of a core");
        foreach (var volume in volumes)
        {
            await volume.DisposeAsync();
        }
        Assert.DoesNotContain(0, polls);
    }

    static (MappedVolume Own, TailStack Stack) Map(FakeDeviceMapper kernel)
    {
        var identity = new MapIdentity("LVM-volume", "vg-lv", "vg", "lv");
        kernel.Create(identity.Name, identity.Uuid);
        kernel.Load(identity.Uuid, [new MapTarget(0, 2 * Extent / 512, "linear", "8:0 1000")], readOnly: false);
        kernel.Resume(identity.Uuid);
        return (
            new(kernel, identity, "/dev/null", new SegmentTable([], 1, 1), 8 * Extent, readOnly: false, TimeProvider.System),
            TailStack.Create(kernel, identity, 2 * Extent, 0, 8 * Extent, Extent));
    }
}

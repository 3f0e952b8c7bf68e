using System.Text.Json;
using OvirtSpm.Contracts;
using OvirtSpm.Lab.Hosts;

namespace OvirtSpm.Lab;

/// <summary>A namespace of the kernel's NVMe/TCP target, with two paths and native multipath.</summary>
[Trait("suite", "lab-paths")]
public class NvmeTests(ITestOutputHelper output)
{
    const int Blocks = 4, BlockDistanceMiB = 700;

    [Fact(Explicit = true)]
    public async Task A_disk_grows_while_a_path_fails_and_the_namespace_grows_after_it_has_returned()
    {
        await using var run = LabRun.Create();
        var lun = run.CreateLun("lun", 24L << 30);
        var host = await run.BootAsync(1, lun);
        var array = await LabNvme.ConnectAsync(host, "/dev/sda");
        var (node, _) = await LabSetup.InitAsync(host, "--watchdog none");
        Assert.Contains("fast_io_fail_tmo", await LabSetup.DoctorAsync(node));

        await array.SetTimeoutsAsync();
        await WaitForAsync(node, usablePaths: 2);
        Assert.Matches(@"ok +paths: \S+ has 2 paths", await LabSetup.DoctorAsync(node));
        var volume = $"{Guid.NewGuid()}";
        var request = new CreateVolumeRequest(volume, null, 8L << 30, "cow", null, false);
        await node.DoAsync("POST", "/v1/volumes", JsonSerializer.Serialize(request, JsonSerializerOptions.Web));
        var device = (await node.ActivateAsync(volume))["filename"];
        var before = await node.StatusAsync();

        var writing = host.DoAsync($"""
            set -e
            exec 9<{device}
            for n in $(seq {Blocks}); do
                head -c 1M /dev/urandom >/tmp/block$n
                dd if=/tmp/block$n of={device} bs=1M seek=$((n * {BlockDistanceMiB})) oflag=direct conv=notrunc 2>&1
                while [ $n = 2 ] && [ ! -e /tmp/cut ]; do sleep 0.2; done
            done
            """);
        await host.DoAsync("until [ -e /tmp/block2 ]; do sleep 0.1; done");
        await array.CutAsync(path: 1);
        await host.DoAsync("touch /tmp/cut");
        await writing;
        var degraded = await WaitForAsync(node, usablePaths: 1);
        Assert.Contains(degraded.Warnings, warning => warning.Contains("1 of 2 paths failed", StringComparison.Ordinal));
        Assert.Matches("spm_device_paths.*failed.* 1", await node.DoAsync("GET", "/metrics"));
        Assert.True(degraded.Active[0].AllocatedBytes > before!.Active[0].AllocatedBytes, "the volume has not grown");

        await array.RestoreAsync(path: 1);
        await WaitForAsync(node, usablePaths: 2);
        await array.CutAsync(path: 2);
        await host.DoAsync($"""
            set -e
            for n in $(seq {Blocks}); do
                dd if={device} bs=1M skip=$((n * {BlockDistanceMiB})) count=1 iflag=direct 2>/dev/null | cmp - /tmp/block$n
            done
            """);

        await host.EnlargeAsync(lun, 32L << 30);
        await array.AnnounceSizeAsync(32L << 30);
        var resized = JsonSerializer.Deserialize<ResizeDeviceReply[]>(
            await node.DoAsync("POST", "/v1/devices/resize"), JsonSerializerOptions.Web)!;
        Assert.Equal(8L << 30, resized[0].Bytes - resized[0].BeforeBytes);
        Assert.Equal(before.Epoch, (await node.StatusAsync())!.Epoch);
        output.WriteLine($"figure: the volume grew from {before.Active[0].AllocatedBytes >> 20} to "
            + $"{degraded.Active[0].AllocatedBytes >> 20} MiB while a path failed");
    }

    static async Task<StatusReply> WaitForAsync(LabNode node, int usablePaths)
    {
        StatusReply? status = null;
        await LabWait.UntilAsync(LabWait.Patience, () => $"{usablePaths} paths are usable: {node.Log}", async () =>
        {
            status = await node.StatusAsync();
            return status?.Multipath is [{ Paths.Count: 2, QueueSeconds: 80 } map] && map.Paths.Count(path => path.Usable) == usablePaths;
        });
        return status!;
    }
}

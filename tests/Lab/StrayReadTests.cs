using OvirtSpm.Lab.Hosts;

namespace OvirtSpm.Lab;

/// <summary>R47 in a real kernel: other programs of the host read the maps of a thin volume.</summary>
[Trait("suite", "lab-maps")]
public class StrayReadTests
{
    [Fact(Explicit = true)]
    public async Task Neither_a_scan_nor_a_killed_reader_nor_a_stuck_removal_blocks_the_node()
    {
        Assert.SkipUnless(File.Exists("/usr/sbin/parted"), "parted: it scans all block devices (Debian package parted)");
        await using var pool = await LabPool.CreateAsync(1, options: "--tail --hold-limit 2");
        var node = await pool.LeaderAsync();
        var host = node.Host;
        var (volume, other) = (await pool.CreateVolumeAsync(node, 4), await pool.CreateVolumeAsync(node, 4));
        var map = $"/dev/mapper/{(await LabPool.DeviceAsync(node, volume))["/dev/".Length..].Replace("-", "--").Replace('/', '-')}-spm";

        await ActivateAsync(volume);
        Assert.Contains("-spmhold1", await host.DoAsync("parted --script --list 2>&1 || true"));
        await host.DoAsync($"until dmsetup info {map}hold1 | grep -q SUSPENDED; do sleep 0.1; done");

        await host.DoAsync(KillReaderOf($"{map}hold1"));
        await DeactivateAsync(volume);
        await NoMapsAsync();

        // Another program's suspended device takes the place of the hold, so the node cannot end the read.
        await ActivateAsync(volume);
        await host.DoAsync($"""
            set -e
            size=$(blockdev --getsz {map}gate1)
            dmsetup create foreign --table "0 $size error"
            dmsetup mknodes
            dmsetup load {map}gate1 --table "0 $size linear /dev/mapper/foreign 0"
            dmsetup resume {map}gate1
            dmsetup suspend foreign
            {KillReaderOf($"{map}gate1")}
            """);
        var (code, body) = await node.AskAsync("POST", $"/v1/volumes/{volume}/deactivate");
        Assert.True(code == 503 && body.Contains("waiting for I/O in the kernel"), $"{code} {body}");
        await ActivateAsync(other);
        await DeactivateAsync(other);
        Assert.Contains("waiting for I/O in the kernel", await node.DoAsync("GET", "/v1/status"));

        await host.DoAsync("dmsetup resume foreign");
        await NoMapsAsync();
        await LabWait.UntilAsync(LabWait.Patience, () => "no volume is active", async () => await node.StatusAsync() is { Active: [] });
        Assert.DoesNotContain("waiting for I/O in the kernel", await node.DoAsync("GET", "/v1/status"));

        async Task ActivateAsync(string id)
        {
            await node.DoAsync("POST", $"/v1/volumes/{id}/activate");
            // As udev would.
            await host.DoAsync("dmsetup mknodes");
        }

        Task DeactivateAsync(string id) => node.DoAsync("POST", $"/v1/volumes/{id}/deactivate");

        Task NoMapsAsync() => host.DoAsync("while dmsetup info -c -o uuid | grep -q LVM; do sleep 0.5; done");
    }

    /// <summary>A buffered read stays queued after its process is gone.</summary>
    /// <remarks>The node fails the read within a second, so a busy host may need several readers before it kills one in time.</remarks>
    static string KillReaderOf(string device) => $"""
        status=0
        until [ $status = 137 ]; do
            dd if={device} of=/dev/null bs=4k count=1 skip=999 &
            until grep -q blkdev_read_iter /proc/$!/stack || [ ! -e /proc/$! ]; do sleep 0.05; done
            kill -KILL $! || true
            wait $! || status=$?
        done
        """;
}

using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Demo;
using OvirtSpm.EndToEnd.Live;
using OvirtSpm.EndToEnd.Nbd;
using OvirtSpm.EndToEnd.Nodes;
using OvirtSpm.Lab.Boot;
using OvirtSpm.Tests.Shared;

namespace OvirtSpm.EndToEnd.Guest;

/// <summary>R45: discards fragment an image until it outgrows its nominal size.</summary>
[Trait("suite", "guests")]
public sealed class FragmentationTests
{
    const long Nominal = 36 << 20;

    [Fact(Explicit = true)]
    public async Task An_oversized_disk_is_written_checked_merged_copied_moved_and_compacted()
    {
        await using var pool = await LivePool.StartAsync("block", 1);
        await pool.SpmAsync("volume create --alias db --size 32M");
        await IoAsync(pool, "db", [.. TrimCycles.Commands(32, cycles: 10), "discard 0 16M"]);
        var fragmented = await pool.SpmAsync<VolumeReply>("volume info db");
        Assert.InRange(fragmented.AllocatedBytes, Nominal + 1, 2 * Nominal);
        await pool.SpmAsync("domain check");

        // The merge writes in requests that are larger than the gaps, so it appends.
        await pool.SpmAsync("snapshot create db --name before");
        await IoAsync(pool, "db", "write -P 10 0 16M");
        await pool.SpmAsync("snapshot delete db before");
        await pool.SpmAsync("volume reduce db");
        await pool.SpmAsync("volume create --alias copy --from db");
        await IoAsync(pool, "copy", "read -P 10 0 32M");

        await using var other = await LivePool.StartAsync("file", 1);
        await pool.SpmAsync($"volume move db --to-url {other.Host.Url}");
        await other.SpmAsync($"volume move db --to-url {pool.Host.Url}");

        // The remedy must work although the volume has taken the pool over its over-commit limit.
        await pool.SpmAsync("volume create --alias large --size 1T");
        await pool.SpmAsync("domain set --overcommit 100%");
        await pool.SpmAsync(await pool.AdviceAsync("disk 'db' is fragmented"));
        Assert.InRange((await pool.SpmAsync<VolumeReply>("volume info db")).AllocatedBytes, 1, Nominal);
        await IoAsync(pool, "db", "read -P 10 0 32M");
    }

    [Fact]
    public async Task A_flat_volume_outgrows_its_nominal_size_and_the_advised_copy_is_compact()
    {
        await using var pool = await LivePool.StartAsync("block", 1);
        await pool.SpmAsync("volume create --alias db --size 32M --flat");
        await IoAsync(pool, "db", TrimCycles.Commands(32, cycles: 2));

        var copy = await pool.SpmAsync<VolumeReply>(await pool.AdviceAsync("disk 'db' is fragmented"));

        Assert.InRange(copy.AllocatedBytes, 1, Nominal);
        await IoAsync(pool, copy.Volume, "read -P 2 0 32M");
    }

    [Fact(Explicit = true)]
    public async Task A_Linux_guest_fills_trims_and_refills_ext4_ten_times_and_is_never_paused()
    {
        DemoTools.Need("mkfs.ext4");
        Assert.SkipWhen(LabKernel.Directory is null, "no kernel for a guest: ./spm unpacks one, or SPM_LAB names its directory");
        await using var pool = await LivePool.StartAsync("block", 1, ioTimeout: 5);
        var run = pool.Cluster.Run;
        await NbdTool.RunAsync("mkfs.ext4", "-q", "-m", "0", "-b", "4096", run.At("ext4.raw"), "256M");
        await pool.SpmAsync($"volume import {run.At("ext4.raw")} --format raw --alias db");
        var active = await pool.Host.Client.ActivateAsync("db", readOnly: false);
        LabKernel.WriteGuest(run.At("initramfs"), "trim.sh", "virtio_blk", "crc32c_generic", "ext4");

        var running = pool.Cluster.Children.RunAsync("qemu-system-x86_64",
        [
            "-m", "256", "-nodefaults", "-no-reboot", "-display", "none", "-serial", $"file:{run.At("console")}",
            "-kernel", LabKernel.Image, "-initrd", run.At("initramfs"), "-append", "console=ttyS0 quiet panic=-1",
            "-qmp", $"unix:{run.At("qmp")},server=on,wait=on", .. active.Disk!.Qemu.Split(' '),
        ], TimeSpan.FromMinutes(30), TestContext.Current.CancellationToken);
        await pool.Host.Client.WatchGuestAsync(new WatchGuestRequest(run.At("qmp"), "vm"));
        var ended = await running;

        Assert.True(ended.ExitCode == 0, ended.Errors);
        var lines = (await File.ReadAllLinesAsync(run.At("console"))).Where(line => line.Contains("guest: ")).ToList();
        Assert.All(lines, line => Assert.Matches("verified at 9[0-9] %", line));
        Assert.Equal(10, lines.Count);
        Assert.DoesNotContain("is paused", await pool.SpmAsync("events"));
        Assert.DoesNotMatch("outcome=\"(full|limit)\"} [1-9]", await pool.Host.MetricsAsync());
        var allocated = (await pool.SpmAsync<VolumeReply>("volume info db")).AllocatedBytes;
        NodeCluster.Report($"figure: a disk of 256 MiB took {allocated >> 20} MiB after ten cycles");
        Assert.True(allocated > active.MaximumBytes, "the workload did not fragment the image");
    }

    static async Task IoAsync(LivePool pool, string disk, params IEnumerable<string> commands)
    {
        var active = await pool.Host.Client.ActivateAsync(disk, readOnly: false);
        var image = $"driver=qcow2,discard=unmap,backing=,file.driver=nbd,file.path={active.Socket},file.export={active.Volume}";
        await NbdTool.RunAsync("qemu-io", ["-t", "none", .. commands.SelectMany(one => new[] { "-c", one }), "--image-opts", image]);
        await pool.Host.Client.DeactivateAsync(disk);
    }
}

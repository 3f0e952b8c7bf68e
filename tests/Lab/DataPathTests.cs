using System.Text.Json;
using OvirtSpm.Contracts;
using OvirtSpm.Lab.Hosts;

namespace OvirtSpm.Lab;

/// <summary>The ways of a guest's and the SPM's writes to a SCSI disk, in Debian's kernel.</summary>
[Collection(nameof(SharedPool))]
public class DataPathTests(SharedPool shared, ITestOutputHelper output)
{
    [Fact]
    public Task Auto_maps_a_volume_and_serves_it_by_a_ring_when_it_is_exclusive() => shared.UseAsync(async pool =>
    {
        var node = await pool.LeaderAsync();
        Assert.Equal(new DataPathReply("dm", "io_uring", null, null), (await node.StatusAsync())!.DataPath);
        var volume = await pool.CreateVolumeAsync(node);
        var served = JsonSerializer.Deserialize<ActivateVolumeReply>(await node.DoAsync("POST", $"/v1/volumes/{volume}/activate?exclusive=true"), JsonSerializerOptions.Web)!;
        await node.Host.DoAsync($"qemu-io -f qcow2 -c 'write -P 7 1M 3M' -c flush -c 'read -P 7 1M 3M' 'nbd+unix:///?socket={served.Socket}'");
        await node.DoAsync("POST", $"/v1/volumes/{volume}/deactivate");
        var mapped = (await node.ActivateAsync(volume))["filename"];
        Assert.EndsWith("-spm", mapped);
        await node.Host.DoAsync($"qemu-io -n -f qcow2 -c 'read -P 7 1M 3M' {mapped}");
        await node.DoAsync("POST", $"/v1/volumes/{volume}/deactivate");
    });

    /// Each commit would flush three times, and each renewal and each line of the history once.
    [Fact]
    public Task Extends_do_not_flush_a_disk_that_forces_single_writes() => shared.UseAsync(async pool =>
    {
        const int Extends = 12;
        var node = await pool.LeaderAsync();
        var volume = await pool.CreateVolumeAsync(node);
        async Task<long> FlushesAsync() => long.Parse(await node.Host.DoAsync("awk '{ print $16 }' /sys/block/sda/stat"));
        var before = await FlushesAsync();
        for (var step = 1; step <= Extends; step++)
        {
            await pool.ExtendAsync(node, volume, 256 + (8 * step));
        }
        var flushes = await FlushesAsync() - before;
        output.WriteLine($"figure: {flushes} flushes beside {Extends} extends");
        Assert.InRange(flushes, 0, Extends - 1);
        await pool.VerifyAsync(node);
    });

    /// The speed is printed and not judged. That the disk gets no byte more than the guest sent, is.
    [Fact(Explicit = true)]
    public async Task A_mapped_volume_beside_the_same_sectors_of_the_bare_disk()
    {
        Assert.SkipUnless(File.Exists("/usr/bin/fio"), "fio: it makes the load; install the package fio");
        const int Rounds = 15;
        await using var pool = await LabPool.CreateAsync(1, activation: "auto");
        var node = await pool.LeaderAsync();
        var volume = await pool.CreateVolumeAsync(node);
        var mapped = (await node.ActivateAsync(volume))["filename"];
        var start = 512 * long.Parse((await node.Host.DoAsync($"dmsetup table {await LabPool.DeviceAsync(node, volume)}")).Split(' ')[4]);
        // Guests need no node.
        await node.SignalAsync("KILL");
        await node.Host.DoAsync($"dd if=/dev/zero of={mapped} bs=1M count=64 oflag=direct 2>&1; echo 2 >/sys/block/sda/queue/nomerges");
        foreach (var (pattern, size, atOnce) in new[] { ("randread", "4k", 16), ("randwrite", "4k", 16), ("randread", "4k", 1), ("randwrite", "4k", 1), ("read", "1M", 4), ("write", "1M", 4) })
        {
            var (way, column) = pattern.EndsWith("read", StringComparison.Ordinal) ? ("read", 3) : ("write", 7);
            async Task<long> DiskBytesAsync() => 512 * long.Parse(await node.Host.DoAsync($"awk '{{ print ${column} }}' /sys/block/sda/stat"));
            var before = await DiskBytesAsync();
            var turns = string.Concat(Enumerable.Repeat($" --name=bare --filename=/dev/sda --offset={start} --name=mapped --filename={mapped}", Rounds));
            var jobs = JsonDocument.Parse(await node.Host.DoAsync(
                    $"fio --output-format=json --thread --stonewall --ioengine=libaio --direct=1 --size=64M --time_based --runtime=400ms --rw={pattern} --bs={size} --iodepth={atOnce}{turns}"))
                .RootElement.GetProperty("jobs").EnumerateArray().Select(job => job.GetProperty(way)).ToList();
            Assert.Equal(jobs.Sum(job => job.GetProperty("io_bytes").GetInt64()), await DiskBytesAsync() - before);
            var (bare, ours) = jobs.Select(job => job.GetProperty("iops").GetDouble()).Chunk(2).Select(pair => (pair[0], pair[1])).OrderBy(pair => pair.Item2 / pair.Item1).ElementAt(Rounds / 2);
            output.WriteLine($"figure: {pattern} of {size}, {atOnce} at once: {ours:0} a second mapped, {bare:0} bare: {100 * ours / bare:0} %");
        }
    }
}

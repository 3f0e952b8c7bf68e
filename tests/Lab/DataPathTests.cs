using System.Text.Json;
using OvirtSpm.Contracts;
using OvirtSpm.Lab.Hosts;

namespace OvirtSpm.Lab;

/// <summary>The ways of a guest's and the SPM's writes to a SCSI disk, in Debian's kernel.</summary>
[Collection(nameof(SharedHost))]
[Trait("suite", "lab-maps")]
public class DataPathTests(SharedHost shared, ITestOutputHelper output)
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
    [Fact(Explicit = true)]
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
    });
}

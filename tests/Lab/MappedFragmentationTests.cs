using System.Text.Json;
using OvirtSpm.Contracts;
using OvirtSpm.Lab.Hosts;
using OvirtSpm.Tests.Shared;

namespace OvirtSpm.Lab;

/// <summary>R45 with a real device-mapper.</summary>
[Trait("suite", "lab-block")]
public class MappedFragmentationTests
{
    [Fact(Explicit = true)]
    public async Task An_open_device_grows_beyond_its_nominal_size_through_ten_trim_cycles()
    {
        await using var pool = await LabPool.CreateAsync(1, options: "--tail");
        var node = await pool.LeaderAsync();
        var volume = $"{Guid.NewGuid()}";
        var request = new CreateVolumeRequest(volume, null, 56 << 20, "cow", null);
        await node.DoAsync("POST", "/v1/volumes", JsonSerializer.Serialize(request, JsonSerializerOptions.Web));
        await node.DoAsync("POST", $"/v1/volumes/{volume}/activate");
        var before = Assert.Single((await node.StatusAsync())!.Active);
        foreach (var some in TrimCycles.Commands(56, cycles: 10).Chunk(100))
        {
            await node.Host.DoAsync($"printf '%s\\n' '{string.Join("' '", some)}' >> /tmp/commands");
        }

        Assert.DoesNotContain("failed", await node.Host.DoAsync($"qemu-io -f qcow2 -t none -d unmap {before.Socket} < /tmp/commands 2>&1"));

        await node.Host.DoAsync($"qemu-img check -T none -f qcow2 {before.Socket}");
        Assert.True(Assert.Single((await node.StatusAsync())!.Active).AllocatedBytes > before.MaximumBytes);
    }
}

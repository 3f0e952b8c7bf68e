using System.Text.Json;
using OvirtSpm.Contracts;
using OvirtSpm.Lab.Hosts;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Kernel;

namespace OvirtSpm.Lab;

/// <summary>SCSI LUNs change below a node whose volumes a real device-mapper maps.</summary>
[Trait("suite", "lab-maps")]
public class MappedLunTests
{
    const long Gib = 1L << 30;
    const ulong First = 0x5000c50000000001, Second = First + 1;

    [Fact(Explicit = true)]
    public async Task A_LUN_is_added_by_its_WWID_and_drained_below_an_open_map_onto_a_LUN_that_has_grown()
    {
        await using var run = LabRun.Create();
        LabLun[] luns = [run.CreateLun("one", 10 * Gib) with { Wwn = First }, run.CreateLun("two", 20 * Gib) with { Wwn = Second }];
        using (var device = LunAccess.OpenLun(run.At("one"), readOnly: false))
        {
            await LunAccess.Creator(device).CreateAsync(
                new DomainOptions(Guid.NewGuid(), WatchdogTimeoutSeconds: 0, ExtentSizeBytes: 8 << 20));
        }
        var host = await run.BootAsync(1, luns);
        var (node, second) = (new LabNode(host, $"wwid:3{First:x}"), $"wwid:3{Second:x}");
        await node.StartAsync("--activation dm --messages http");
        await LabWait.UntilAsync(LabWait.Patience, () => node.Log, async () => await node.StatusAsync() is { Role: "leading" });

        var added = await PostAsync<AddDeviceReply>("devices", new AddDeviceRequest(second));
        await PostAsync<VolumeReply>("volumes", new CreateVolumeRequest($"{Guid.NewGuid()}", null, 8 << 20, "raw", "iso", NoZero: true));
        var path = (await PostAsync<ActivateVolumeReply>("volumes/iso/activate")).Socket;
        var digest = $"dd if={path} bs=1M iflag=direct status=none | md5sum";
        var written = await host.DoAsync($"dd if=/dev/urandom of={path} bs=1M count=8 oflag=direct status=none; {digest}");
        await PostAsync<VolumeReply>("volumes/iso/deactivate");
        await PostAsync<VolumeReply>("volumes/iso/changes", new { Change = "share" });
        await PostAsync<ActivateVolumeReply>("volumes/iso/activate?readOnly=true");
        await host.DoAsync($"setsid sleep 9999 <{path} >/dev/null 2>&1 &");

        await host.EnlargeAsync(luns[0], 12 * Gib);
        await host.DoAsync("for disk in /sys/block/sd*; do echo 1 >$disk/device/rescan; done");
        Assert.Equal(2 * Gib, (await PostAsync<ResizeDeviceReply[]>("devices/resize")).Sum(lun => lun.Bytes - lun.BeforeBytes));
        Assert.Equal(8 << 20, (await PostAsync<DrainDeviceReply>("devices/drain", new DrainDeviceRequest(second))).MovedBytes);
        Assert.True((await PostAsync<RemoveDeviceReply>("devices/remove", new RemoveDeviceRequest(second))).IsErased);

        await host.DoAsync($"echo 1 >/sys/block/{Path.GetFileName(added.Path)}/device/delete");
        Assert.Equal("1", (await host.DoAsync("dmsetup info -c --noheadings -o open")).Trim());
        Assert.Equal(written, await host.DoAsync(digest));

        async Task<T> PostAsync<T>(string route, object? body = null) => JsonSerializer.Deserialize<T>(
            await node.DoAsync("POST", $"/v1/{route}", body is null ? "" : JsonSerializer.Serialize(body, JsonSerializerOptions.Web)),
            JsonSerializerOptions.Web)!;
    }
}

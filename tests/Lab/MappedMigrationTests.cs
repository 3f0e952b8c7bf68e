using System.Text.Json;
using OvirtSpm.Contracts;
using OvirtSpm.Lab.Hosts;

namespace OvirtSpm.Lab;

/// <summary>A migration between two kernels, of a guest whose volumes a real device-mapper maps.</summary>
[Trait("suite", "lab-block")]
public class MappedMigrationTests
{
    [Fact(Explicit = true)]
    public async Task A_guest_leaves_its_maps_behind_and_writes_on_at_the_other_host()
    {
        await using var pool = await LabPool.CreateAsync(2, activation: "auto");
        var (from, to, _) = await pool.PartsAsync();
        await StartQemuAsync(from, $"/v1/volumes/{await pool.CreateVolumeAsync(from)}/activate", "");
        await DiskAsync(from, "write -P 1 0 1M");
        var top = (await from.WorkAsync(new GuestWork.Snapshot("a") { Guest = "vm" })).Volume;
        await DiskAsync(from, "write -P 2 1M 1M");
        Assert.All((await from.StatusAsync())!.Active, layer => Assert.StartsWith("/dev/", layer.Socket));

        await StartQemuAsync(to, $"/v1/volumes/{top}/migrate-prepare", "-incoming defer");
        await to.WorkAsync(new GuestWork.Migrate($"tcp:{to.Host.Address}:4444") { Guest = "vm" });
        Assert.Contains("No devices found", await from.Host.DoAsync("dmsetup ls"));

        await DiskAsync(to, "write -P 3 2M 1M");
        await LabWait.UntilAsync(LabWait.Patience, () => $"the new node watches the disk: {to.Log}", async () =>
            JsonSerializer.Deserialize<GuestReply[]>(await to.DoAsync("GET", "/v1/guests"), JsonSerializerOptions.Web) is [{ Disks.Count: 1 }]);
        await to.WorkAsync(new GuestWork.Merge("a") { Disks = [top] });
        Assert.StartsWith("/dev/", Assert.Single((await to.StatusAsync())!.Active).Socket);
        for (var pattern = 1; pattern <= 3; pattern++)
        {
            await DiskAsync(to, $"read -P {pattern} {pattern - 1}M 1M");
        }
    }

    /// <param name="route">Answers with the options for its disk.</param>
    static async Task StartQemuAsync(LabNode node, string route, string more)
    {
        var disk = JsonSerializer.Deserialize<ActivateVolumeReply>(await node.DoAsync("POST", route), JsonSerializerOptions.Web)!.Disk!;
        await node.Host.DoAsync($"""
            cd /tmp; mkfifo monitor.in monitor.out
            cat monitor.out >/dev/null 2>&1 &
            stdbuf -oL qemu-system-x86_64 -nodefaults -display none -m 16 -monitor pipe:monitor -qmp unix:/tmp/qmp,server=on,wait=off {disk.Qemu},id=disk {more} >>said 2>&1 &
            until [ -S qmp ]; do kill -0 $! || exit; sleep 1; done
            """);
        await node.DoAsync("POST", "/v1/guests", """{"qmp":"/tmp/qmp","name":"vm"}""");
    }

    static async Task DiskAsync(LabNode node, string command) => Assert.Matches("^(read|wrote) 1048576/", await node.Host.DoAsync($"""
        cd /tmp; : >said; echo 'qemu-io -d disk/virtio-backend "{command}"' >monitor.in
        until grep -q 'ops\|failed' said; do sleep 1; done; cat said
        """));
}

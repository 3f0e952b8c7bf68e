using System.Text.Json;
using OvirtSpm.Contracts;
using OvirtSpm.Lab.Hosts;

namespace OvirtSpm.Lab;

/// <summary>Domains of thin volumes in a real kernel, with stock lvm2 and thin-provisioning-tools as judges.</summary>
[Collection(nameof(SharedThin))]
[Trait("suite", "lab-thin")]
public class ThinTests(SharedThin shared, ITestOutputHelper output)
{
    private const string Domain = "--domain vg:fast";

    [Fact]
    public Task A_node_serves_thin_volumes_that_stock_tools_understand() => shared.UseAsync(async lab =>
    {
        // As our program makes it, which takes ten times as long to start here.
        await lab.Host.DoAsync($$"""
            set -e
            id=$(cat /proc/sys/kernel/random/uuid)
            vgcreate -q fast {{LabThin.First}}
            lvcreate -q -y --type thin-pool -L 100m --poolmetadatasize 16m -c 64k -n spm-pool --addtag SPM_POOL_$id fast
            vgchange -q --addtag SPM_THIN_$id fast
            """);
        var (host, node) = (lab.Host, new LabNode(lab.Host, "vg:fast"));
        await node.StartAloneAsync();

        var web = await CreateAsync(node, "web 7", 100);
        Assert.Equal("/dev/fast/web-7", JsonDocument.Parse(await node.DoAsync("POST", $"/v1/volumes/{web}/activate")).RootElement.GetProperty("socket").GetString());
        await host.DoAsync("head -c 8M /dev/urandom >/tmp/data; dd if=/tmp/data of=/dev/fast/web-7 bs=1M seek=4 oflag=direct conv=notrunc 2>/dev/null");
        await CreateAsync(node, "clone", 0, web);
        await host.DoAsync("cmp /dev/fast/web-7 /dev/fast/clone && dd if=/tmp/data of=/dev/fast/clone bs=1M seek=40 oflag=direct conv=notrunc 2>/dev/null");
        await host.DoAsync("cmp -n 8M /tmp/data /dev/fast/web-7 0 4M && cmp -n 8M /dev/zero /dev/fast/web-7 0 40M && cmp -n 8M /tmp/data /dev/fast/clone 0 4M");
        Assert.Equal(409, (await node.AskAsync("DELETE", $"/v1/volumes/{web}")).Code);

        // All at once, and all with one name.
        var made = await Task.WhenAll(Enumerable.Range(0, 10).Select(_ => CreateAsync(node, "same", 10)));
        var volumes = await lab.VolumesAsync("fast", "lv_name,segtype,lv_size,lv_tags");
        foreach (var volume in made)
        {
            Assert.Contains(volumes, line => line.StartsWith("same", StringComparison.Ordinal) && line.Contains(" thin 12.00m ") && line.Contains($"SPM_VOLUME_{volume}"));
        }
        Assert.DoesNotContain(volumes, line => line.Contains("SPM_UNFINISHED"));
        await node.DoAsync("POST", $"/v1/disks/{made[0]}/protection");
        Assert.Contains("PROTECTED", (await node.AskAsync("DELETE", $"/v1/volumes/{made[0]}")).Body);

        // The pool is full while the node stands still: a writer waits, and goes on when the node does.
        const string Pool = "/dev/mapper/fast-spm--pool-tpool";
        await host.DoAsync("echo 0 >/sys/module/dm_thin_pool/parameters/no_space_timeout");
        await CreateAsync(node, "full", 1000);
        await node.SignalAsync("STOP");
        var before = await host.SizeAsync(Pool);
        var writer = host.RunAsync($"dd if=/dev/zero of=/dev/fast/full bs=1M count={(before >> 20) + 10} oflag=direct");
        await host.DoAsync($"until dmsetup status {Pool} | grep -q out_of_data_space; do sleep 1; done");
        Assert.False(writer.IsCompleted);
        await node.SignalAsync("CONT");
        var written = await writer;
        Assert.True(written.ExitCode == 0, written.Excerpt);
        var grown = await host.SizeAsync(Pool);
        Assert.True(grown > before, $"the pool has {grown} bytes, as before");
        output.WriteLine($"figure: a pool of {before >> 20} MiB grew to {grown >> 20} MiB under a writer");
        await lab.CheckPoolAsync();
        await node.SignalAsync("KILL");
    });

    [Fact(Explicit = true)]
    public Task What_goes_in_comes_out_and_holes_take_no_space() => shared.UseAsync(async lab =>
    {
        await lab.SpmAsync($"domain create --kind thin {Domain} --device {LabThin.First}");
        await lab.Host.DoAsync("head -c 3M /dev/urandom >/tmp/raw; truncate -s 52M /tmp/raw");
        await lab.SpmAsync($"volume import /tmp/raw --format raw --alias image {Domain}");
        await lab.Host.DoAsync("cmp /tmp/raw /dev/fast/image");
        Assert.Equal("5.77", Assert.Single(await lab.VolumesAsync("fast/image", "data_percent")));
        await lab.SpmAsync($"volume export image /tmp/image.qcow2 --format qcow2 {Domain}");
        await lab.Host.DoAsync("qemu-img compare /tmp/image.qcow2 -F raw /dev/fast/image");

        // Since a snapshot: what was written and what was trimmed, and nothing else.
        await lab.SpmAsync($"volume create --parent image --alias before {Domain}");
        await lab.Host.DoAsync("dd if=/tmp/raw of=/dev/fast/image bs=1M count=1 seek=20 oflag=direct conv=notrunc 2>/dev/null && blkdiscard -f -o 1M -l 1M /dev/fast/image");
        await lab.SpmAsync($"volume export image /tmp/since.qcow2 --format qcow2 --since before {Domain}");
        Assert.InRange(long.Parse(await lab.Host.DoAsync("stat -c %s /tmp/since.qcow2")), 1 << 20, (2 << 20) - 1);
        await lab.Host.DoAsync("qemu-img rebase -u -b image.qcow2 -F qcow2 /tmp/since.qcow2 && qemu-img compare /tmp/since.qcow2 -F raw /dev/fast/image");

        await lab.SpmAsync($"volume resize before 100M {Domain}");
        await lab.Host.DoAsync("truncate -s 100M /tmp/raw && cmp /tmp/raw /dev/fast/before");
        await lab.CheckPoolAsync();
    });

    private static async Task<string> CreateAsync(LabNode node, string alias, long mebibytes, string? parent = null)
    {
        var volume = $"{Guid.NewGuid()}";
        await node.DoAsync("POST", "/v1/volumes", JsonSerializer.Serialize(new CreateVolumeRequest(volume, null, mebibytes << 20, "raw", alias) { Parent = parent }));
        return volume;
    }
}

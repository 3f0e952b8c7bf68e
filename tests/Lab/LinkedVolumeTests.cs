using System.Text.Json;
using OvirtSpm.Contracts;
using OvirtSpm.Lab.Boot;
using OvirtSpm.Lab.Hosts;

namespace OvirtSpm.Lab;

/// <summary>Volumes that are used before their template was fetched, in a real kernel, with stock lvm2 beside them.</summary>
[Trait("suite", "lab-thin")]
public class LinkedVolumeTests
{
    /// <summary>For what starts a program, while other hosts are emulated beside this one.</summary>
    private const int StartSeconds = 170;

    private const string Domain = "--domain vg:fast", Template = "/tmp/template.qcow2", Kept = "/var/lib/spm/templates/*/*";

    /// <summary>Not whole blocks, and more holes than data.</summary>
    private const string MakeTemplate = $"""
        set -e
        truncate -s $((24 * 1048576 + 1536)) /tmp/raw
        dd if=/dev/urandom of=/tmp/raw bs=1M count=6 seek=5 conv=notrunc 2>/dev/null
        printf END | dd of=/tmp/raw bs=1 seek=$((24 * 1048576 + 1500)) conv=notrunc 2>/dev/null
        qemu-img convert -f raw -O qcow2 /tmp/raw {Template}
        sha256sum {Template} >/tmp/sum
        """;

    /// <summary>As 'spm domain create' makes it, for which an emulated host takes half a minute.</summary>
    private const string MakeDomain = $"""
        set -e
        id=$(cat /proc/sys/kernel/random/uuid)
        vgcreate -q --metadatasize 16m fast {LabThin.First}
        lvcreate -q -y --type thin-pool -Zy -L 200m --poolmetadatasize 16m -c 64k -n spm-pool --addtag SPM_POOL_$id fast
        vgchange -q --addtag SPM_THIN_$id fast
        """;

    [Fact(Explicit = true)]
    public async Task A_guest_uses_a_volume_at_once_and_goes_on_whatever_is_killed()
    {
        await using var lab = await CreateAsync();
        var (host, node) = (lab.Host, new LabNode(lab.Host, "vg:fast"));
        await node.StartAloneAsync();
        await AddTemplateAsync(node);
        var volume = await CreateAsync(node, "web");
        var path = await ActivateAsync(node, volume);
        Assert.Equal($"/dev/mapper/spm-{volume}", path);
        await host.DoAsync($"cmp -n $(stat -c %s /tmp/raw) {path} /tmp/raw");

        // What is written lands in the volume alone: in the middle of a block, and zeros over data.
        await WriteAsync(host, path);
        await WriteAsync(host, "/tmp/raw");
        await host.DoAsync("sha256sum -c --quiet /tmp/sum");

        // T2: it would read as the template again.
        Assert.NotEqual(0, (await host.RunAsync($"blkdiscard -o 6M -l 1M {path}")).ExitCode);
        // T1, T4: lvm2 neither takes it away from below its guest nor stops growing the pool, and does not map it by itself.
        Assert.Contains("used by another device", (await host.RunAsync("lvremove -y fast/web")).Errors);
        await host.DoAsync("lvextend -q -L +64M fast/spm-pool");
        Assert.Equal("skip activation", (await host.DoAsync("lvs --noheadings -o lv_skip_activation fast/web")).Trim());

        // The template's server is gone, too: what is here is enough.
        await host.DoAsync($"until grep -q 'is no longer needed' /run/spm/templates/*/*.log; do sleep 0.2; done; mv {Template} /tmp/away");
        await host.DoAsync($"kill -9 $(cut -d' ' -f1 {Kept}.owner); echo 3 >/proc/sys/vm/drop_caches; cmp -n $(stat -c %s /tmp/raw) {path} /tmp/raw");
        await node.SignalAsync("KILL");
        await host.DoAsync($"echo 3 >/proc/sys/vm/drop_caches; cmp -n $(stat -c %s /tmp/raw) {path} /tmp/raw");
    }

    [Fact(Explicit = true)]
    public async Task Killed_between_any_two_steps_the_next_command_goes_on()
    {
        await using var lab = await CreateAsync();
        var host = lab.Host;
        await lab.SpmAsync($"template add {Template} --format qcow2 --alias image {Domain}");
        await lab.SpmAsync($"volume create web --parent image --now {Domain}");

        await lab.KillAsync("lvchange*-ay -K fast/web", $"volume activate web {Domain}");
        var path = (await lab.SpmAsync($"volume activate web --print path {Domain}")).Trim();
        await host.DoAsync($"cmp -n $(stat -c %s /tmp/raw) {path} /tmp/raw");
        await WriteAsync(host, path);
        await WriteAsync(host, "/tmp/raw");
        Assert.Contains("active", await lab.RefusedAsync($"volume collapse web {Domain}"));
        Assert.Contains("'web'", await lab.RefusedAsync($"template forget image {Domain}"));

        // Nothing is above the template's device any more.
        await lab.KillAsync("lvchange*-an fast/web", $"volume deactivate web {Domain}");
        Assert.NotEqual("", await DevicesAsync(host));
        await lab.SpmAsync($"volume deactivate web {Domain}");
        Assert.Equal("", await DevicesAsync(host));

        // It is about to write what the volume lacks; then all is written, and the volume still linked.
        await host.DoAsync($"{LabNode.Program} volume collapse web {Domain} & until [ -e {path} ]; do :; done; kill -9 $!");
        await lab.KillAsync("lvchange*-an fast/web", $"volume collapse web {Domain}");
        Assert.Contains("no longer depends on its template", await lab.SpmAsync($"volume collapse web {Domain}"));
        await host.DoAsync($"cmp -n $(stat -c %s /tmp/raw) /dev/fast/web /tmp/raw && lvchange -an fast/web && lvchange -ay fast/web && cmp -n $(stat -c %s /tmp/raw) /dev/fast/web /tmp/raw");
        Assert.Equal("", await DevicesAsync(host));
        await lab.CheckPoolAsync();
        await host.DoAsync("sha256sum -c --quiet /tmp/sum");
    }

    [Fact(Explicit = true)]
    public async Task Another_image_is_never_laid_below_a_volume_and_a_collapse_makes_the_pool_grow()
    {
        await using var lab = await CreateAsync();
        var image = $"{lab.Host.Share}/large";
        await File.WriteAllBytesAsync(image, [.. Enumerable.Repeat((byte)7, 220 << 20)]);
        await lab.Host.DoAsync($"{LabKernel.Load(LabKernel.Files)}; mkdir -p /var/lib/spm && mkfs.ext4 -q {LabThin.Second} && mount {LabThin.Second} /var/lib/spm");
        await lab.SpmAsync($"template add {image} --format raw --alias image {Domain}");
        await lab.SpmAsync($"volume create web --parent image --now {Domain}");
        await lab.Host.DoAsync($"rm {Kept}.cache && mv {image} {image}.old && cp /tmp/raw {image}");
        Assert.Contains("Restore the original image", await lab.RefusedAsync($"volume activate web {Domain}"));

        await lab.Host.DoAsync($"mv {image}.old {image}");
        await lab.SpmAsync($"volume collapse web {Domain}");
        await lab.Host.DoAsync($"qemu-img compare -f raw -F raw {image} /dev/fast/web");
    }

    /// <summary>Block devices that read from a server.</summary>
    private static Task<string> DevicesAsync(LabHost host) => host.DoAsync("cat /sys/block/nbd*/backend 2>/dev/null || true");

    private static async Task<LabThin> CreateAsync()
    {
        var lab = await LabThin.CreateAsync();
        await lab.Host.DoAsync(LabKernel.Load(LabKernel.Nbd));
        await lab.Host.DoAsync(MakeTemplate);
        await lab.Host.DoAsync(MakeDomain);
        return lab;
    }

    private static Task WriteAsync(LabHost host, string target) => host.DoAsync(
        $"printf hello | dd of={target} bs=5 seek=1677721 conv=notrunc,fsync 2>/dev/null && dd if=/dev/zero of={target} bs=1M seek=6 count=1 conv=notrunc,fsync 2>/dev/null");

    private static Task AddTemplateAsync(LabNode node) =>
        node.DoAsync("POST", "/v1/templates", JsonSerializer.Serialize(new AddTemplateRequest($"{Guid.NewGuid()}", $"file://{Template}", "qcow2", "image", false)));

    private static async Task<string> CreateAsync(LabNode node, string alias)
    {
        var volume = $"{Guid.NewGuid()}";
        await node.DoAsync("POST", "/v1/volumes", JsonSerializer.Serialize(new CreateVolumeRequest(volume, null, 0, "raw", alias) { Parent = "image", Now = true }), StartSeconds);
        return volume;
    }

    private static async Task<string> ActivateAsync(LabNode node, string volume) =>
        JsonDocument.Parse(await node.DoAsync("POST", $"/v1/volumes/{volume}/activate", "", StartSeconds)).RootElement.GetProperty("socket").GetString()!;
}

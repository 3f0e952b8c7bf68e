using System.Globalization;
using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Libvirt;

[Trait("suite", "libvirt")]
public sealed class LocalDiskBackupTests
{
    /// <summary>Writes the next sector of the first and then of the second disk, as long as the guest runs.</summary>
    const string Writer = """
        for ((n = 0; n < 30000; n++)); do
            [ ! -e /run/stop ] || break
            until [ "$(virsh domstate vm)" = running ]; do :; done
            for drive in 0 1; do
                virsh qemu-monitor-command vm --hmp \
                    "qemu-io -d /machine/peripheral/virtio-disk$drive/virtio-backend \"write -q -P 1 $((n * 512)) 512\""
            done
            touch /run/written
        done >/dev/null
        """;

    [Fact(Explicit = true)]
    public async Task H13_a_running_guest_with_a_disk_on_btrfs_and_one_on_a_LUN_is_saved_at_one_instant()
    {
        Demo.DemoTools.Need("mkfs.btrfs");
        using var small = await SmallFileSystem.MountAsync(800 << 20, btrfs: true);
        await using var pool = await LibvirtPool.StartBareAsync("block");
        var (a, folder, fast) = (pool.A, pool.Folder, $"{small.Path}/fast");
        await a.DoAsync($"""
            truncate -s 12G {folder}/pool; spm domain create --domain {folder}/pool --io-timeout 10 --watchdog-timeout 0
            mkdir {fast}; spm domain create --kind btrfs --domain {fast}
            """);
        await Task.WhenAll(a.StartAsync(1, fast), pool.B.StartAsync(2));
        await a.DoAsync($"""
            spm disk create first 16M --domain main; spm volume create second --size 16M --domain next
            echo "<domain type='qemu'><name>vm</name><memory unit='MiB'>32</memory>
            <os><type machine='pc'>hvm</type></os></domain>" >/run/xml
            virsh define /run/xml; spm guest attach vm first
            spm volume activate second --domain next --print libvirt | sed 's/vd[a-z]/vdb/' | virsh attach-device vm /dev/stdin --config
            virsh start vm
            """);
        await a.WatchesAsync();
        var writer = a.DoAsync(Writer);
        await a.UntilAsync("the guest writes", "test -e /run/written");

        await a.DoAsync($"""
            trap 'touch /run/stop' EXIT
            spm backup create --guest vm --to {folder}/manual; spm backup create --all --auto --to {folder}/nightly
            """);
        await writer;
        var refusal = await pool.B.DoAsync($"! spm backup create --guest vm --to {folder}/remote 2>&1");
        Assert.Contains("in no domain of this host: vdb", refusal);

        foreach (var directory in new[] { "manual", "nightly" })
        {
            var bytes = await a.DoAsync($"""
                for disk in first second; do
                    qemu-img convert -O raw {folder}/{directory}/*/$disk-*.qcow2 /run/out.raw; tr -d '\0' </run/out.raw | wc -c
                done
                """);
            var sectors = Array.ConvertAll(bytes.Split('\n'), count => int.Parse(count, CultureInfo.InvariantCulture) / 512);
            Assert.InRange(sectors[0], Math.Max(1, sectors[1]), sectors[1] + 1);
        }
        Assert.Equal("running", await a.DoAsync("virsh domstate vm"));
    }
}

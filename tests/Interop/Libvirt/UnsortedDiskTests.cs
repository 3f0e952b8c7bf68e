namespace OvirtSpm.Interop.Libvirt;

/// <summary>libvirt leaves the disks of a new definition unsorted if only some of them name their bus.</summary>
[Trait("suite", "libvirt")]
public sealed class UnsortedDiskTests
{
    [Fact(Explicit = true)]
    public async Task A_snapshot_is_refused_until_a_restart_has_sorted_the_disks()
    {
        await using var pool = await LibvirtPool.StartAsync("file");
        await pool.A.DoAsync("""
            spm volume create --size 16M --alias db
            truncate -s 1M /run/guest/local
            virsh define /dev/stdin <<END
            <domain type="qemu"><name>vm</name><memory unit="MiB">32</memory><os><type arch="x86_64">hvm</type></os><devices>
              <disk type="file"><source file="/run/guest/local"/><target dev="vdb"/><readonly/></disk>
              $(spm volume info db --print libvirt)
            </devices></domain>
            END
            virsh start vm
            """);
        await pool.A.WatchesAsync();

        await pool.A.RefusedAsync("spm disk snapshot db first", "out of order (vdb, vda)");

        await pool.A.DoAsync("virsh destroy vm; virsh start vm");
        await pool.A.WatchesAsync();
        await pool.A.DoAsync("spm disk snapshot db first");
    }
}

namespace OvirtSpm.EndToEnd.Libvirt;

/// <summary>Version 1.1.0 put the UUID of the top volume into the path of a disk that had a branch.</summary>
[Trait("suite", "libvirt")]
public sealed class FormerPathTests
{
    [Fact]
    public async Task A_starting_node_gives_such_a_disk_its_permanent_path_which_survives_a_revert()
    {
        await using var pool = await LibvirtPool.StartAsync("file");
        var host = pool.A;
        await File.WriteAllTextAsync($"{pool.Folder}/cold.xml",
            "<domain type='qemu'><name>cold</name><memory unit='MiB'>32</memory><os><type machine='pc'>hvm</type></os></domain>");
        var permanent = await host.DoAsync($"""
            exec 3>&1 >/dev/null
            spm disk create shop 8M; spm disk snapshot shop monday; spm volume create --parent shop@monday --alias trial
            virsh define {pool.Folder}/cold.xml; spm guest attach cold shop
            virsh domblklist cold | grep -o '/.*' >&3
            """);
        var top = await host.GetAsync<Contracts.VolumeReply>("volumes/shop");
        await host.DoAsync($"virsh dumpxml cold | sed s/{top.Image}/{top.Volume}/ | virsh define /dev/stdin");
        await host.DoAsync("spm disk snapshot shop tuesday; virsh start cold; virsh destroy cold");

        await host.KillAsync("node", "TERM");
        // An earlier release has recorded no conversion.
        await host.DoAsync("rm -r /var/lib/spm/upgrades");
        await host.StartNodeAsync();

        await host.UntilAsync("the definition has the permanent path", $"virsh domblklist cold | grep -F '{permanent}'");
        await host.UntilAsync("the pool has an SPM", "spm domain set --warn 90%");
        await host.DoAsync("spm snapshot revert shop monday --yes; virsh start cold; virsh destroy cold");
    }
}

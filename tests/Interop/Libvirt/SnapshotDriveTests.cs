namespace OvirtSpm.Interop.Libvirt;

[Trait("suite", "libvirt")]
public sealed class SnapshotDriveTests
{
    [Fact]
    public async Task A_guest_gives_its_own_snapshot_back_and_does_not_start_on_a_merged_one()
    {
        await using var pool = await LibvirtPool.StartAsync("block");
        await pool.A.DoAsync($"""
            spm disk create db 16M; spm disk snapshot db monday
            {IdleGuest.Install} --name vm --disk none; virsh destroy vm
            spm guest attach vm db; spm guest attach vm db@monday --cdrom; virsh start vm
            """);
        await pool.A.WatchesAsync(disks: 1);

        await pool.A.DoAsync("spm guest detach vm db@monday; spm snapshot delete db monday; virsh destroy vm");

        await pool.A.DoAsync("""
            spm disk create logs 16M; spm disk snapshot logs monday; spm guest attach vm logs@monday --read-only; spm volume merge logs
            """);
        await pool.A.RefusedAsync("virsh start vm", "virsh detach-disk vm vdb --config");
        await pool.A.DoAsync("virsh detach-disk vm vdb --config; virsh start vm; virsh destroy vm");
    }
}

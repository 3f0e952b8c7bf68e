namespace OvirtSpm.EndToEnd.Libvirt;

[Trait("suite", "libvirt")]
public sealed class MovedSnapshotTests
{
    [Fact(Explicit = true)]
    public async Task A_guest_reverts_to_an_internal_snapshot_after_its_disk_has_moved()
    {
        await using var pool = await LibvirtPool.StartAsync("file", "block");
        await pool.A.DoAsync($"""
            spm volume create --size 16M --alias db --domain main
            {IdleGuest.Install} --name vm --disk $(spm volume info db --print virt-install),bus=virtio
            {IdleGuest.Write(0, 0, 7)}
            virsh snapshot-create-as vm before
            {IdleGuest.Write(0, 0, 8)}
            """);
        await pool.A.WatchesAsync();
        await pool.A.RefusedAsync("spm disk move db --to-domain next", "keeps them while the guest is off");

        await pool.A.DoAsync("virsh destroy vm; spm disk move db --to-domain next; virsh start vm");

        Assert.Equal("before", (await pool.A.DoAsync("virsh snapshot-current vm --name")).Trim());
        await pool.A.DoAsync($"virsh snapshot-revert vm before --running; virsh destroy vm; {IdleGuest.Verify("db", 7)}");
    }
}

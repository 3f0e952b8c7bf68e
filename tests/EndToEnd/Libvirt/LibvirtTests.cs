using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Libvirt;

/// <summary>
/// A guest's whole life with plain virsh, against two real libvirt daemons. Nobody activates, watches or settles anything.
/// </summary>
[Trait("suite", "libvirt")]
public sealed class LibvirtTests
{
    [Theory]
    [InlineData("block")]
    [InlineData("file", Explicit = true)]
    public async Task A_guest_is_installed_migrated_snapshotted_and_restarted_without_extra_commands(string kind)
    {
        await using var pool = await LibvirtPool.StartAsync(kind);
        var (a, b) = (pool.A, pool.B);
        await pool.InstallAsync();
        await a.WatchesAsync();
        await a.KillAsync("libvirtd", "TERM");
        await a.StartLibvirtAsync();
        await a.WatchesAsync();
        Assert.DoesNotContain("custom-monitor", await a.DoAsync("cat /var/log/libvirt/qemu/vm.log"));

        await a.DoAsync(pool.Migrate(b, "--persistent"));
        await pool.WritesOnAsync(b);
        await pool.ActiveOnlyOnAsync(b);
        await b.WatchesAsync();
        Assert.Empty(await a.GetAsync<GuestReply[]>("guests"));
        Assert.DoesNotContain("custom-monitor", await b.DoAsync("cat /var/log/libvirt/qemu/vm.log"));
        await a.RefusedAsync("virsh start vm", "is active on", "hostb", "guest 'vm' is using it");

        if (kind == "file")
        {
            // The source's libvirt does this whenever the two hosts differ in their boot time.
            await b.DoAsync("chown root:root /run/spm/disks/db.*");
        }
        var before = await b.DoAsync("virsh dumpxml vm --inactive");
        await b.DoAsync($"""
            spm volume backup db --to {pool.Folder}/backups --checkpoint monday
            spm snapshot create db --name a; spm snapshot create db --name b; spm snapshot delete db a
            """);
        Assert.Equal(kind == "file", before == await b.DoAsync("virsh dumpxml vm --inactive"));
        await b.DoAsync(pool.Migrate(a, "--persistent"));
        await pool.WritesOnAsync(a);
        await a.DoAsync("virsh destroy vm");
        await pool.VerifyAsync();

        var frozen = pool.Writes;
        await a.DoAsync("spm snapshot create db --name c");
        if (kind == "block")
        {
            // An NBD element names every volume.
            await a.RefusedAsync("virsh start vm", "no longer the disk's chain", "spm guest attach vm db");
            await a.DoAsync("spm guest attach vm db");
        }
        await a.DoAsync("virsh start vm");
        await pool.WritesOnAsync(a);
        await a.DoAsync("virsh blockresize vm vdb 300M");
        await NodeCluster.WaitAsync("the pool has the new size", async () =>
            await a.GetAsync<VolumeReply>("volumes/db") is { VirtualSizeBytes: 300 << 20, State: "ready" }
            && (await a.GetAsync<TaskReply[]>("guest-tasks")).All(task => task.HasEnded));

        await a.DoAsync("virsh managedsave vm");
        await pool.ActiveOnlyOnAsync(null);
        await a.DoAsync("virsh start vm");
        await pool.WritesOnAsync(a);

        // The stop is missed while the node is down, and the node repeats an autostart that came too early.
        await a.KillAsync("node", "TERM");
        await a.DoAsync("virsh autostart vm; virsh destroy vm");
        await a.StartNodeAsync();
        await a.JoinedAsync();
        await pool.VerifyAsync();
        await a.KillAsync("libvirtd", "TERM");
        await a.KillAsync("node", "TERM");
        await a.DoAsync("rm -rf /run/libvirt /run/spm");
        await a.StartLibvirtAsync();
        await a.RefusedAsync("virsh start vm", "The node will start 'vm'");
        await a.StartNodeAsync();
        await pool.WritesOnAsync(a);
        await a.WatchesAsync();
        await a.DoAsync("virsh destroy vm");
        await pool.VerifyAsync();
        Assert.Equal(frozen, await pool.WritesInAsync("db@c"));
    }
}

using OvirtSpm.Contracts;

namespace OvirtSpm.EndToEnd.Libvirt;

/// <summary>R47 when a libvirt host boots and shuts down.</summary>
[Trait("suite", "libvirt")]
public sealed class LibvirtBootTests
{
    [Fact]
    public async Task A_late_node_resumes_a_saved_guest_but_does_not_repeat_a_start_by_hand()
    {
        await using var pool = await LibvirtPool.StartAsync("file");
        var a = pool.A;
        await pool.InstallAsync();
        // What libvirt-guests does at shutdown, and at the next boot.
        await a.DoAsync("virsh managedsave vm; echo default $(virsh domuuid vm) >/var/lib/libvirt/libvirt-guests; rm -r /run/libvirt/spm");
        await a.KillAsync("node", "TERM");
        // G7: a failed restore call would make libvirt 11.3 delete the saved memory.
        await a.RefusedAsync("virsh start vm", "The node will start 'vm'", "vm prepare begin");
        await a.DoAsync("rm /var/lib/libvirt/libvirt-guests");
        await a.StartNodeAsync();
        await pool.WritesOnAsync(a);
        Assert.Equal("running (restored)", await a.DoAsync("virsh domstate vm --reason"));

        await a.KillAsync("node", "TERM");
        await a.DoAsync($"virsh autostart vm; virsh save vm {pool.Folder}/saved");
        await a.RefusedAsync($"virsh restore {pool.Folder}/saved", "need this host's node");
        Assert.DoesNotContain("deferred", await a.DoAsync("ls /run/libvirt/spm"));
        // An invalid request is a refusal, too.
        await a.RefusedAsync("echo '<domain /run/spm/' | /etc/libvirt/hooks/qemu.d/spm vm prepare begin -", "XML");
    }

    [Fact(Explicit = true)]
    public async Task An_autostart_guest_with_disks_in_two_domains_starts_when_the_last_node_has_joined()
    {
        await using var pool = await LibvirtPool.StartAsync("file", "file");
        var a = pool.A;
        await pool.InstallAsync();
        await a.DoAsync("spm volume create data --size 224M --domain next; spm guest attach vm data; virsh autostart vm; virsh destroy vm");
        await pool.VerifyAsync();
        await a.KillAsync("libvirtd", "TERM");
        await a.KillAsync("node", "TERM");
        await a.DoAsync("rm -rf /run/libvirt");
        await a.StartLibvirtAsync();
        await a.UntilAsync("the other node has tried, too",
            $"[ $(grep 'will start' {pool.Folder}/hosta.log | grep -c virRunScript) -ge 2 ]");
        await a.StartNodeAsync();
        await pool.WritesOnAsync(a);
    }

    [Theory(Explicit = true)]
    [InlineData("block")]
    [InlineData("file", Explicit = true)]
    public async Task A_stopping_node_keeps_the_disk_of_a_running_guest_and_releases_that_of_one_that_exited_in_a_backup(string kind)
    {
        await using var pool = await LibvirtPool.StartAsync(kind);
        var (a, b) = (pool.A, pool.B);
        await pool.InstallAsync();
        await a.WatchesAsync();
        await a.KillAsync("node", "TERM");
        await a.StartNodeAsync();
        await a.JoinedAsync();
        await pool.WritesOnAsync(a);
        await a.WatchesAsync();

        await a.DoAsync("spm volume backup db --serve");
        await a.KillAsync("libvirtd", "TERM");
        await a.KillAsync("qemu", "TERM");
        await a.KillAsync("node", "TERM");
        Assert.Empty((await b.GetAsync<VolumeReply[]>("volumes")).SelectMany(volume => volume.ActiveOn));
        await b.DoAsync("spm volume attach db");
    }
}

namespace OvirtSpm.EndToEnd.Libvirt;

/// <summary>A guest in a directory among a site's scripts and settings. Its disk has a template, a snapshot and a sibling.</summary>
[Trait("suite", "libvirt")]
public sealed class NeighbourTests
{
    const string Cover = "virsh snapshot-create-as vm --disk-only --no-metadata --diskspec vda,file=";

    [Fact]
    public async Task The_advised_merges_change_only_the_disk_and_a_commit_into_its_template_is_critical()
    {
        await using var pool = await LibvirtPool.StartAsync("file");
        var a = await StartGuestAsync(pool, "user = \"root\"");

        await a.DoAsync($"{Cover}'/run/guest/night ly'; {IdleGuest.Write(0, 2, 3)}");
        await WarnsAsync(a, "external snapshot");
        var merge = AdviceIn(await a.DoAsync("spm status 2>&1"), "virsh blockcommit");
        await a.DoAsync(merge);
        await a.RefusedAsync(merge);

        await a.DoAsync($"{Cover}$(readlink /run/spm/disks/db.*).nightly; {IdleGuest.Write(0, 3, 4)}");
        await a.DoAsync("virsh destroy vm");
        var refusal = await a.TypeAsync("spm disk export db /run/guest/out --format raw 2>&1");
        await a.DoAsync($"{AdviceIn(refusal.Output, "qemu-img commit")}; rm {pool.Folder}/pool/*/images/*/*.nightly");
        await a.DoAsync($"""
            virsh detach-disk vm vda --config; spm guest attach vm db; virsh start vm; virsh destroy vm
            {IdleGuest.Verify("db", 1, 2, 3, 4)}; {IdleGuest.Verify("db@s", 1, 2, 0, 0)}; {IdleGuest.Verify("sibling", 1, 0, 0, 0)}
            virsh start vm
            """);
        await a.WatchesAsync();
        Assert.DoesNotContain("for writing", await a.DoAsync("spm status 2>&1"));

        await a.DoAsync("virsh blockcommit vm vda --active --pivot");
        await WarnsAsync(a, "a template, for writing");
    }

    [Fact]
    public async Task With_a_lock_manager_a_merge_works_or_is_refused_and_a_guest_that_stays_paused_is_reported()
    {
        await using var pool = await LibvirtPool.StartAsync("file");
        await pool.A.DoAsync("virtlockd --daemon </dev/null >/dev/null 2>&1");
        var a = await StartGuestAsync(pool, "lock_manager = \"lockd\"");

        await a.RefusedAsync("spm volume merge db", "lock manager 'lockd'", "--pull");
        var remark = await a.DoAsync("virsh checkpoint-create-as vm weekly; spm disk snapshot db t 2>&1");
        Assert.Contains("checkpoint 'weekly' of another program", remark);
        await a.DoAsync($"{IdleGuest.Write(0, 2, 3)}; spm snapshot delete db s; spm snapshot delete db t; spm disk snapshot db u");
        Assert.Equal("running", await a.StateAsync());

        // libvirtd keeps the setting until its restart, so the node cannot know of it.
        await a.DoAsync("""
            sed -i /lock_manager/d /etc/libvirt/qemu.conf
            (spm snapshot delete db u || true; touch /run/guest/ended) >/dev/null 2>&1 </dev/null &
            """);
        await WarnsAsync(a, "is paused by task");
        await a.DoAsync("virsh destroy vm");
        await a.UntilAsync("the merge has ended", "test -e /run/guest/ended");
        await pool.ActiveOnlyOnAsync(null);
        await a.DoAsync(IdleGuest.Verify("db", 1, 2, 3));
    }

    static async Task<LibvirtHost> StartGuestAsync(LibvirtPool pool, string setting)
    {
        var a = pool.A;
        await a.DoAsync($"echo '{setting}' >>/etc/libvirt/qemu.conf");
        await a.KillAsync("libvirtd");
        await a.StartLibvirtAsync();
        await a.DoAsync($"""
            truncate -s 16M /run/guest/base; qemu-io -f raw -c 'write -P 1 0 1M' /run/guest/base
            spm disk import /run/guest/base --format raw --name base; spm volume template base
            for disk in db sibling; do spm disk create $disk 16M --template base; done
            {IdleGuest.Install} --name vm --disk $(spm volume info db --print virt-install),bus=virtio
            {IdleGuest.Write(0, 1, 2)}
            """);
        await a.WatchesAsync();
        await a.DoAsync("spm disk snapshot db s");
        return a;
    }

    static Task WarnsAsync(LibvirtHost host, string words) =>
        host.UntilAsync($"it warns of '{words}'", $"curl -s --unix-socket /run/spm/api.sock http://localhost/v1/status | grep '{words}'");

    static string AdviceIn(string message, string command)
    {
        Assert.Contains($"'{command} ", message);
        return message.Split('\'').First(part => part.StartsWith(command, StringComparison.Ordinal));
    }
}

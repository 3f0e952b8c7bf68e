using OvirtSpm.Contracts;

namespace OvirtSpm.EndToEnd.Libvirt;

/// <summary>Commands, the API and virsh meet a guest that libvirt has saved. None of them has a terminal.</summary>
[Trait("suite", "libvirt")]
public sealed class SavedMemoryTests
{
    const string Saved = "is saved on 'hosta'";

    [Fact]
    public async Task G7_no_entrance_makes_saved_memory_unusable_until_the_advised_command_has_discarded_it()
    {
        await using var pool = await LibvirtPool.StartAsync("file");
        var (a, b) = (pool.A, pool.B);
        await pool.InstallAsync();
        await a.DoAsync($"spm snapshot create db --name old; virsh dumpxml vm --inactive >{pool.Folder}/vm.xml");
        await SaveAsync(a);
        await b.DoAsync($"spm libvirt setup; virsh define {pool.Folder}/vm.xml");
        await b.RefusedAsync("virsh start vm", Saved, "'virsh managedsave-remove vm'");
        await b.DoAsync("virsh undefine vm");
        await ResumeAsync(a);

        await a.DoAsync("spm guest register vm; spm snapshot create --guest vm --name new");
        await SaveAsync(a);
        Assert.Equal(DefinitionReply.Saved, (await b.GetAsync<DefinitionReply[]>("definitions")).Single().State);
        string[] commands =
        [
            "guest start vm", "disk resize db +1M", "disk compact db", "snapshot revert db old --yes", "snapshot delete --guest vm new",
            "volume activate db", "disk delete db --yes",
        ];
        foreach (var command in commands)
        {
            await b.RefusedAsync($"spm {command}", Saved, "'spm guest discard-memory vm'");
        }
        (string Method, string Route, string Body)[] requests =
        [
            ("POST", "disks/db/resize", """{"sizeBytes":268435456}"""), ("POST", "disks/db/revert", """{"snapshot":"old"}"""),
            ("DELETE", "disks/db/snapshots/old", ""), ("POST", "volumes/db/activate", ""), ("PUT", "attachments/db", ""),
        ];
        foreach (var (method, route, body) in requests)
        {
            var call = $"curl -sS --unix-socket /run/spm/api.sock -X {method} {(body == "" ? "" : $"--json '{body}'")}";
            Assert.Contains(GuestRequest.SavedMemory, await b.DoAsync($"{call} http://localhost/v1/{route}"));
        }
        await ResumeAsync(a);

        await a.WatchesAsync();
        await a.DoAsync($"virsh save vm {pool.Folder}/vm.memory");
        await a.RefusedAsync("virsh start vm", "'virsh restore FILE'");
        await a.DoAsync($"virsh restore {pool.Folder}/vm.memory");

        await SaveAsync(a);
        await b.DoAsync("spm guest discard-memory vm; spm disk resize db +1M");
        Assert.Equal("running (booted)", await a.DoAsync("spm guest start vm >/dev/null; virsh domstate vm --reason"));
    }

    static async Task SaveAsync(LibvirtHost host)
    {
        await host.WatchesAsync();
        await host.DoAsync("virsh managedsave vm");
    }

    static async Task ResumeAsync(LibvirtHost host) =>
        Assert.Equal("running (restored)", await host.DoAsync("virsh start vm >/dev/null; virsh domstate vm --reason"));
}

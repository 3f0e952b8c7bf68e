using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Guest;

namespace OvirtSpm.EndToEnd.Libvirt;

/// <summary>A libvirt guest on hosts with two storage domains.</summary>
[Trait("suite", "libvirt")]
public sealed class LibvirtDomainsTests
{
    [Theory(Explicit = true)]
    [InlineData("block", "file")]
    [InlineData("file", "block")]
    public async Task A_guest_has_disks_in_two_domains_and_keeps_running_while_one_is_drained(string first, string second)
    {
        await using var pool = await LibvirtPool.StartAsync(first, second);
        var (a, b) = (pool.A, pool.B);
        await File.WriteAllBytesAsync($"{pool.Folder}/boot", VerifyingGuest.BootDisk(0, 1));
        await pool.CreateGuestAsync("spm volume rename db base; spm volume template base; spm volume create db --parent base");
        await pool.WritesOnAsync(a);
        await a.DoAsync("spm snapshot create db --name one; spm volume create data --size 224M --domain next; spm guest attach vm data");
        await pool.WritesOnAsync(a);
        await a.DoAsync("spm snapshot create db --name two");
        await a.DoAsync("spm snapshot create --guest vm --name both");
        Assert.Contains("both", await a.DoAsync("spm snapshot list db"));
        Assert.Contains("both", await a.DoAsync("spm snapshot list data"));
        var writes = await pool.WritesInAsync("db@one");

        // More than a new volume has, in each domain.
        await a.DoAsync(Io("1 2", "write -q -P 0 80M 136M"));
        await a.DoAsync(pool.Migrate(b, "--persistent"));
        await pool.WritesOnAsync(b);
        await pool.ActiveOnlyOnAsync(b);
        await b.WatchesAsync();

        // A lost disk whose domain is closed returns in the other one, and its guest's definition follows.
        await File.WriteAllTextAsync($"{pool.Folder}/cold.xml",
            "<domain type='qemu'><name>cold</name><memory unit='MiB'>32</memory><os><type machine='pc'>hvm</type></os></domain>");
        await a.DoAsync($"""
            spm volume create cold --size 8M --domain main; virsh define {pool.Folder}/cold.xml; spm guest attach cold cold
            spm volume backup cold --to {pool.Folder}/backups; spm volume delete cold
            """);
        await a.DoAsync("spm domain drain main");
        await a.DoAsync($"spm volume restore {pool.Folder}/backups; virsh start cold; virsh destroy cold");
        await pool.WritesOnAsync(b);
        Assert.Empty(await a.GetAsync<VolumeReply[]>("volumes"));
        Assert.Equal(writes, await pool.WritesInAsync("db@one"));
        Assert.True((await a.TypeAsync("spm volume info data --json")).Json.GetProperty("allocatedBytes").GetInt64() > 136 << 20);

        // The guest needs nothing of its former domain: not for a merge, a migration, or a start from either host's definition.
        await Task.WhenAll(a.KillAsync("node"), b.KillAsync("node"));
        // Over NBD a definition lists the chain, which the merge changes.
        await b.DoAsync($"spm snapshot delete db one --domain next; {pool.Migrate(a, second == "block" ? "--persistent" : "")}");
        await pool.WritesOnAsync(a);
        foreach (var (stopping, starting) in new[] { (a, b), (b, a) })
        {
            await stopping.DoAsync("virsh destroy vm");
            await stopping.UntilAsync("no volume is active", "! spm volume list --domain next | grep host");
            await pool.VerifyWritesAsync("db --domain next");
            await starting.DoAsync("virsh start vm");
            await pool.WritesOnAsync(starting);
        }

        // While 'main' is silent, a missing disk may be there. In place, the guest starts from its unchanged definition.
        await a.DoAsync("virsh destroy vm");
        await a.UntilAsync("no volume is active", "! spm volume list --domain next | grep host");
        await a.DoAsync($"""
            spm volume create gone --size 8M --domain next; spm volume backup db gone --domain next --to {pool.Folder}/backups
            spm volume delete gone --domain next; spm volume restore {pool.Folder}/backups --disk db --in-place
            """);
        await a.RefusedAsync($"spm volume restore {pool.Folder}/backups --disk gone --in-place", "may still exist in domain 'main'");
        await a.DoAsync(second == "block" ? "spm guest attach vm db --domain next; virsh start vm" : "virsh start vm");
        await pool.WritesOnAsync(a);
    }

    static string Io(string disks, string command) =>
        $$"""for n in {{disks}}; do virsh qemu-monitor-command --hmp vm "qemu-io -d virtio-disk$n/virtio-backend \"{{command}}\""; done""";
}

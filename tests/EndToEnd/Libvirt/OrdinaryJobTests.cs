using System.Text.RegularExpressions;

namespace OvirtSpm.EndToEnd.Libvirt;

/// <summary>What an administrator does to a registered guest in the course of a year. Each advised command is run.</summary>
[Trait("suite", "libvirt")]
public sealed partial class OrdinaryJobTests
{
    [Fact]
    public async Task A_guest_gets_drives_is_saved_reverted_copied_renamed_and_retired()
    {
        await using var pool = await LibvirtPool.StartAsync("file");
        await pool.A.DoAsync($"""
            spm disk create db 16M; spm disk create data 16M; spm disk create iso 1M --format raw
            {IdleGuest.Install} --name vm --disk device=cdrom,bus=ide --metadata genid_enable=yes
            spm guest attach vm db
            """);
        await pool.A.WatchesAsync(disks: 1);

        Assert.DoesNotContain("next start", await pool.A.DoAsync("spm guest attach vm iso --cdrom 2>&1"));
        Assert.Contains("sata has no hot-plug", await pool.A.DoAsync("spm guest attach vm data --bus sata 2>&1"));
        await pool.A.DoAsync("spm guest register vm; virsh destroy vm; virsh start vm; virsh domblklist vm | grep 'sda .*/data'");
        await pool.A.WatchesAsync(disks: 2);

        await SaveAndRevertAsync(pool);
        await RestoreAsync(pool);
        await RenameAndRetireAsync(pool);
    }

    static async Task SaveAndRevertAsync(LibvirtPool pool)
    {
        await pool.A.DoAsync("virsh destroy vm; spm snapshot create --guest vm --name cold; spm snapshot list data | grep cold");
        var before = await GenerationOfAsync(pool);
        var reverted = await pool.A.DoAsync("spm snapshot revert db cold --yes 2>&1");
        await pool.A.DoAsync($"{AdviceIn(reverted, "virt-xml")}; spm guest register vm");
        Assert.NotEqual(before, await GenerationOfAsync(pool));

        await pool.A.DoAsync("virt-xml vm --remove-device --disk target=sda; spm guest register vm; virsh start vm");
        await pool.A.WatchesAsync(disks: 1);
        await pool.A.DoAsync("virsh managedsave vm");
        await pool.A.RefusedAsync("spm disk resize db 32M", "guest 'vm' is saved on 'hosta'");
        await pool.A.DoAsync("virsh managedsave-remove vm; spm disk resize db 32M");
        await pool.B.DoAsync("spm guest start vm; virsh destroy vm");
    }

    static async Task RestoreAsync(LibvirtPool pool)
    {
        await pool.A.DoAsync($"spm guest start vm; spm backup create --guest vm --to {pool.Folder}/backup; virsh destroy vm");
        var before = await GenerationOfAsync(pool);

        await pool.A.DoAsync($"spm guest restore {pool.Folder}/backup vm --in-place");

        Assert.NotEqual(before, await GenerationOfAsync(pool));
    }

    static async Task RenameAndRetireAsync(LibvirtPool pool)
    {
        var renamed = await pool.A.DoAsync("virsh domrename vm shop; spm guest register shop 2>&1");
        Assert.Contains("on 'hostb', the guest cannot be started", renamed);
        Assert.Contains("cannot be started on this host", await pool.B.DoAsync("spm status 2>&1"));
        await pool.B.DoAsync($"{AdviceIn(renamed, "virsh undefine")}; spm guest start shop; virsh destroy shop");
        await pool.A.RefusedAsync($"spm guest restore {pool.Folder}/backup vm --in-place", "backup shop --in-place");
        Assert.Contains("keeps its present name", await pool.A.DoAsync($"spm guest restore {pool.Folder}/backup shop --in-place 2>&1"));

        var retired = await pool.A.DoAsync(
            "spm guest unregister shop --force 2>&1; virsh undefine shop --nvram; spm disk delete db --yes");
        await pool.B.DoAsync(AdviceIn(retired, "virsh undefine"));
        Assert.Empty(await pool.B.DoAsync("virsh list --all --name"));
    }

    static Task<string> GenerationOfAsync(LibvirtPool pool) => pool.A.DoAsync("virsh dumpxml vm --inactive | grep '<genid'");

    static string AdviceIn(string output, string command) =>
        Quoted().Matches(output).Select(match => match.Groups[1].Value).First(text => text.StartsWith(command, StringComparison.Ordinal));

    [GeneratedRegex("(?<= )'([^']+)'")]
    private static partial Regex Quoted();
}

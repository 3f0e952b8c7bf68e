using System.Text.Json;
using OvirtSpm.EndToEnd.Cli;

namespace OvirtSpm.EndToEnd.Libvirt;

/// <summary>Runs the example playbook with real Ansible.</summary>
[Trait("suite", "libvirt")]
public sealed class PlaybookTests
{
    [Fact]
    public Task The_playbook_creates_three_marked_guests_and_its_second_run_changes_nothing() => RunTwiceAsync("file");

    [Fact(Explicit = true)]
    public Task The_playbook_works_on_a_LUN() => RunTwiceAsync("block");

    static async Task RunTwiceAsync(string kind)
    {
        Assert.SkipUnless(CliTool.Exists("ansible-playbook"), "ansible-playbook: it runs the example playbook (Debian: ansible-core)");
        await using var pool = await LibvirtPool.StartAsync(kind);
        await pool.A.DoAsync($"""
            cd {pool.Folder}; qemu-img create -f qcow2 cloud.qcow2 8M
            mkdir seed; echo '#cloud-config' >seed/user-data; echo 'instance-id: base' >seed/meta-data
            xorrisofs -quiet -V cidata -J -r -o seed.iso seed
            """);
        // The simulated machines have no KVM, no network for guests and no terminals.
        var play = $"""
            export ANSIBLE_HOME=/run/ansible ANSIBLE_REMOTE_TMP=/run/ansible/remote ANSIBLE_NOCOLOR=1 LC_ALL=C.UTF-8
            ansible-playbook -i localhost, -c local {Clone.At("packaging/guests.yml")} </dev/null -e "hypervisor=qemu devices=''
                image={pool.Folder}/cloud.qcow2 seed={pool.Folder}/seed.iso disk_size=16M memory_mib=32"
            """;

        Assert.Matches("ok=5 +changed=5 ", await pool.A.DoAsync(play));
        var revisions = await RevisionsAsync(pool.A);
        Assert.Matches("ok=5 +changed=0 ", await pool.A.DoAsync(play));

        Assert.Equal(revisions, await RevisionsAsync(pool.A));
        var guests = JsonElement.Parse(await pool.A.DoAsync("curl -fsS --unix-socket /run/spm/api.sock http://localhost/v1/definitions"));
        var marked = guests.EnumerateArray().Where(guest => guest.TryGetProperty("restart", out var mark) && mark.GetBoolean())
            .Select(guest => $"{guest.GetProperty("name")} {guest.GetProperty("state")}");
        Assert.Equal(["web1 running", "web2 running", "web3 running"], marked.Order());
    }

    static Task<string> RevisionsAsync(LibvirtHost host) => host.DoAsync("spm guest list --all --json | grep -o '\"revision\":\"[^\"]*'");
}

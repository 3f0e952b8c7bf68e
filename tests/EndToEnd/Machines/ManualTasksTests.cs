using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Demo;
using OvirtSpm.EndToEnd.Libvirt;
using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Machines;

/// <summary>Runs the commands of the manual's short tasks, as they are printed.</summary>
[Trait("suite", "product")]
public sealed class ManualTasksTests
{
    [Fact]
    public async Task A_disk_is_created_with_curl_and_a_file_is_restored_from_a_backup_that_is_then_encrypted()
    {
        DemoTools.Need("gpg", "debugfs", "curl");
        using var scratch = new CliScratch();
        var folder = Directory.CreateDirectory(scratch.PathOf("host")).FullName;
        await using var machine = await SimulatedMachine.StartAsync("hosta", folder);
        var host = new DomainHost(machine, folder);
        Task<string> RunAsync(string commands) => host.DoAsync($"set -o pipefail; cd {folder}; export GNUPGHOME=/run/gpg\n" + commands
            .Replace("/var/tmp/", "./").Replace(" /backup", " ./backup").Replace("/root/", "./").Replace("/offsite/", "./"));
        await RunAsync("""
            ip address add 192.0.2.1/32 dev lo
            mkdir -p -m 700 pool files/etc /run/gpg
            spm domain create --kind file --domain $PWD/pool --io-timeout 1
            echo 'the lost line' >files/etc/fstab
            truncate -s 16M db.raw
            mke2fs -q -t ext4 -E offset=1048576 -d files db.raw 15M
            """);
        await machine.StartNodeAsync($"spm node --domain {folder}/pool --host-id 1 --listen 192.0.2.1:7400 --sleep none");
        await NodeCluster.WaitAsync("the pool has its CA", async () => (await host.TypeAsync("spm access ca")).ExitCode == 0);

        var curl = ManualSection.Script("guides/access.md", "Call the API with curl");
        var repeated = curl[curl.IndexOf("curl --", StringComparison.Ordinal)..];
        Assert.Equal(2, (await RunAsync($"{curl}\n{repeated}")).Split("\"state\":\"done\"").Length - 1);

        var imported = await RunAsync("spm disk import db.raw --format raw --name db");
        Assert.Matches(@"^imported 'db' \(volume \S+\): 16 MiB, using .*\nvolume +\S+\n", imported);
        await RunAsync("spm backup create db --to /backup");
        await RunAsync(ManualSection.Script("guides/backups.md", "Restore one file"));
        Assert.Equal("the lost line", await RunAsync("cat fstab"));

        await RunAsync(ManualSection.Script("guides/backups.md", "Encrypt backups"));
        await RunAsync("diff -r /backup /var/tmp/monday; if grep -q 'the lost line' monday.tar.gpg; then exit 1; fi");
    }

    /// <remarks>The machines have no systemd, and the guest has no operating system that could shut down.</remarks>
    [Theory(Explicit = true)]
    [InlineData("block")]
    [InlineData("file")]
    public async Task A_pool_is_shut_down_and_restarted_without_losing_a_write(string kind)
    {
        await using var pool = await LibvirtPool.StartAsync(kind);
        await pool.InstallAsync();
        await pool.A.DoAsync("spm guest register vm");
        LibvirtHost[] hosts = [pool.A, pool.B];
        var blocks = ManualSection.Blocks("guides/hosts.md", "Shut down and restart the pool");
        Assert.Equal(2, blocks.Count);
        await RunAsync(blocks[0]);
        await Task.WhenAll(hosts.Select(host => host.StartNodeAsync()));
        await RunAsync(blocks[1]);
        await pool.WritesOnAsync(pool.A);

        async Task RunAsync(string block)
        {
            foreach (var line in block.Split('\n').Select(line => line.Split('#')[0].Trim(' ', '$')))
            {
                await (line switch
                {
                    "spm guest stop db" => pool.A.DoAsync("spm guest stop vm --force"),
                    "spm guest start db" => StartGuestAsync(),
                    "systemctl poweroff" => Task.WhenAll(hosts.Select(host => host.KillAsync("node", "TERM"))),
                    "spm host list" => pool.A.UntilAsync("there is an SPM", $"{line} | grep ' spm *live'"),
                    _ => pool.A.DoAsync(line),
                });
            }
        }

        async Task StartGuestAsync()
        {
            await pool.VerifyAsync();
            await pool.A.DoAsync("spm guest start vm");
        }
    }
}

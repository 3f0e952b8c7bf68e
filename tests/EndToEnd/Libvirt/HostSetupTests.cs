using System.Text.Json;

namespace OvirtSpm.EndToEnd.Libvirt;

/// <summary><c>spm init</c> and <c>spm join</c> on machines that have their own /etc and their own libvirt.</summary>
[Trait("suite", "libvirt")]
public sealed class HostSetupTests
{
    const string Init = "spm init --domain pool --io-timeout 2 --watchdog-timeout 0 --watchdog none --yes --json";
    const string Join = "spm join --domain pool --watchdog none --yes --json";

    [Fact]
    public async Task Init_and_join_leave_hosts_ready_for_guests_and_a_repetition_changes_nothing()
    {
        await using var pool = await StartAsync("block");
        var (first, second) = (pool.A, pool.B);
        await first.StartLibvirtAsync();
        var plan = await first.DoAsync($"cd {pool.Folder}; {Init.Replace(" --yes --json", "")}; test ! -e /etc/libvirt/hooks");
        Assert.Matches("restarts +on(.|\n)*libvirt +gets the hook", plan);

        var created = await RunAsync(pool, first, Init);
        Assert.True(Changed(created) && Restarts(created));
        await first.DoAsync("test -x /etc/libvirt/hooks/qemu.d/spm; virsh pool-list --autostart --name | grep spm");
        await first.StartNodeAsync();
        await first.JoinedAsync();
        Assert.False(Changed(await RunAsync(pool, first, Init)));
        Assert.False(Changed(await RunAsync(pool, first, "spm libvirt setup --json")));
        await first.DoAsync("virsh pool-destroy spm");
        Assert.True(Changed(await RunAsync(pool, first, "spm libvirt setup --json")));

        // A libvirt that is not running does not keep the host from joining, and a repetition completes the setup.
        var joined = await RunAsync(pool, second, Join);
        Assert.True(Changed(joined) && Restarts(joined));
        Assert.Contains("'spm libvirt setup'", joined.GetProperty("warning").GetString(), StringComparison.Ordinal);
        await second.DoAsync("test ! -e /etc/libvirt/hooks");
        await second.StartLibvirtAsync();
        Assert.True(Changed(await RunAsync(pool, second, Join)));
        Assert.False(Changed(await RunAsync(pool, second, Join)));
        await second.DoAsync("virsh pool-list --autostart --name | grep spm");
    }

    [Fact]
    public async Task H24_a_host_joins_without_restarts_on_a_clone_beside_a_manager_and_beside_a_member_without_them()
    {
        await using var pool = await StartAsync("block");
        var (first, second) = (pool.A, pool.B);
        async Task JoinsWithoutRestartsAsync(string command, string why)
        {
            var joined = await RunAsync(pool, second, $"rm -f /etc/spm/node.json; {command}");
            Assert.False(Restarts(joined));
            Assert.Contains(why, joined.GetProperty("restarts").GetString(), StringComparison.Ordinal);
        }

        await RunAsync(pool, first, Init);
        await first.StartNodeAsync();
        await first.JoinedAsync();

        await JoinsWithoutRestartsAsync($"cp --sparse=always pool copy; {Join.Replace("pool", "copy")}", "may be a clone");
        await JoinsWithoutRestartsAsync($"mkdir /etc/pve; {Join}; rmdir /etc/pve", "Proxmox VE");
        await JoinsWithoutRestartsAsync(
            $"install -D /dev/null /var/lib/pacemaker/cib/cib.xml; truncate -s 12G new; {Init.Replace("pool", "new")}; "
            + "rm -r /var/lib/pacemaker", "Pacemaker");

        await first.KillAsync("node", "TERM");
        await first.DoAsync("""sed -i 's/"restartGuests": true/"restartGuests": false/' /etc/spm/node.json""");
        await first.StartNodeAsync();
        await first.JoinedAsync();
        await JoinsWithoutRestartsAsync(Join, "no member that answers has the setting");
        var repeated = await RunAsync(pool, first, Init);
        Assert.False(Changed(repeated) || Restarts(repeated));
    }

    [Fact]
    public async Task A_libvirt_that_does_not_answer_leaves_a_whole_pool_and_advice_that_works()
    {
        await using var pool = await StartAsync("file");
        var host = pool.A;
        await host.StartLibvirtAsync();
        await host.KillAsync("libvirtd");

        var created = await RunAsync(pool, host, Init);

        Assert.Contains("'spm libvirt setup'", created.GetProperty("warning").GetString(), StringComparison.Ordinal);
        await Task.WhenAll(host.StartNodeAsync(), host.StartLibvirtAsync());
        await host.JoinedAsync();
        await host.DoAsync("spm libvirt setup; virsh pool-list --autostart --name | grep spm");
    }

    [Fact]
    public async Task Commands_for_hosts_and_attachments_report_a_change_only_the_first_time()
    {
        await using var pool = await LibvirtPool.StartAsync("file");
        async Task ChangesOnceAsync(params string[] commands)
        {
            foreach (var command in commands)
            {
                Assert.True(Changed(await RunAsync(pool, pool.A, $"spm {command} --json")), command);
                Assert.False(Changed(await RunAsync(pool, pool.A, $"spm {command} --json")), command);
            }
        }

        await pool.A.DoAsync("spm host handover --to hostb");
        await ChangesOnceAsync(
            "disk create db 8M --if-absent", "disk create data 8M --if-absent", "disk resize db 16M", "disk protect db",
            "domain set --warn 70%", "volume activate db --on hostb", "volume deactivate db --on hostb", "volume attach db",
            "volume detach db", "host handover --to hosta", "host maintenance hostb on", "host prefer hostb");
        await pool.A.DoAsync($"{IdleGuest.Install} --name vm --disk none --print-xml | virsh define /dev/stdin");
        await ChangesOnceAsync("guest attach vm db");
        await pool.A.DoAsync("spm guest register vm; spm guest start vm");
        await ChangesOnceAsync("guest attach vm data");
        await pool.A.DoAsync("spm guest stop vm --force");
        Assert.True(Changed(await RunAsync(pool, pool.A, "spm guest detach vm data --json")));
    }

    [Fact]
    public async Task With_several_domains_a_change_in_any_counts_and_a_name_in_any_is_present()
    {
        await using var pool = await LibvirtPool.StartAsync("file", second: "file");
        async Task<bool> ChangesAsync(string command) => Changed(await RunAsync(pool, pool.A, $"spm {command} --json"));

        await pool.A.DoAsync($"cd {pool.Folder}; truncate -s 1M image; spm host prefer hosta --domain main");
        Assert.True(await ChangesAsync("host prefer hosta"));
        Assert.False(await ChangesAsync("host prefer hosta"));
        foreach (var command in new[] { "disk import image --format raw --name seed", "template add image --format raw --name cloud" })
        {
            Assert.True(await ChangesAsync($"{command} --if-absent --domain next"));
            Assert.False(await ChangesAsync($"{command} --if-absent"));
        }
    }

    static bool Changed(JsonElement reply) => reply.GetProperty("changed").GetBoolean();

    static bool Restarts(JsonElement reply) => reply.GetProperty("settings").TryGetProperty("restartGuests", out _);

    static async Task<JsonElement> RunAsync(LibvirtPool pool, LibvirtHost host, string line) =>
        JsonElement.Parse(await host.DoAsync($"cd {pool.Folder}; {line}"));

    static async Task<LibvirtPool> StartAsync(string kind)
    {
        var pool = await LibvirtPool.StartBareAsync(kind);
        try
        {
            await Task.WhenAll(pool.A.PrepareAsync(), pool.B.PrepareAsync());
            await pool.A.DoAsync($"{(kind == "file" ? "mkdir" : "truncate -s 12G")} {pool.Folder}/pool");
            return pool;
        }
        catch
        {
            await pool.DisposeAsync();
            throw;
        }
    }
}

using System.Diagnostics;
using static OvirtSpm.EndToEnd.Availability.HeldMigration;

namespace OvirtSpm.EndToEnd.Availability;

[Trait("suite", "libvirt")]
public sealed class MigrationTests(ITestOutputHelper output)
{
    const string HasQemu = "kill -0 $(cat /run/libvirt/qemu/vm.pid)", Dropped = "shutting down, reason=destroyed";

    /// <summary>No migration is open, and none has left a socket.</summary>
    const string IsSettled = """! ls -d /run/spm/migration-* && ! grep -s '"isSettled":false' /run/libvirt/spm/*.migration""";

    static readonly string[] Victims = ["node", "libvirtd", "host"];

    [Fact]
    public async Task G12_G13_a_guest_migrates_on_the_ports_of_the_pool_and_outlasts_interruptions()
    {
        await using var rack = await Rack.StartAsync("fence_rack", restarts: true);
        var (a, b, guest) = (rack.A, rack.B, await CreateGuestAsync(rack));
        await a.DoAsync("echo '127.0.0.1 localhost' >/etc/hosts");

        var held = new HeldMigration(a, b, guest);
        await held.BeginAsync(Copy);
        await RefusesOthersAsync(a, b);
        await b.RefusedAsync("spm snapshot create --guest vm --name now", "spm guest migrate vm --to hostb", "spm task cancel");
        await b.DoAsync("spm task cancel $(spm task list | grep guest-migrate | grep -o 'disk-[^ ]*')");
        Assert.Contains("cancelled", (await held.Command).Error);
        await a.RefusedAsync("spm guest migrate vm --timeout 2", "given up after 2 s", "It stays on 'hosta'");
        await guest.RunsOnAsync(a);

        await a.DoAsync("virsh migrate-setspeed vm 1000; virsh suspend vm; kill -9 $(cat /run/node.pid); sleep 1; rack nodes");
        await a.ReadyAsync();
        // The paused guest has not reconnected to the new node.
        Assert.Equal("guest 'vm' has migrated to 'hostb'", await b.DoAsync("spm guest migrate vm"));
        await b.DoAsync("virsh domstate vm | grep paused; virsh resume vm");
        Assert.Equal("guest 'vm' already runs on 'hostb'", await a.DoAsync("spm guest migrate vm --to hostb"));

        Assert.Same(b, await InterruptAsync(rack, guest, b, Switchover, "libvirtd", isSource: false));
        await guest.VerifyAsync(await InterruptAsync(rack, guest, b, Written, "libvirtd", isSource: true), stops: 1);
    }

    [Theory(Explicit = true)]
    [InlineData("block", Prepare)]
    [InlineData("block", Copy)]
    [InlineData("block", Switchover)]
    [InlineData("block", Written)]
    [InlineData("file", Prepare)]
    [InlineData("file", Copy)]
    [InlineData("file", Switchover)]
    [InlineData("file", Written)]
    public async Task G13_one_host_runs_the_guest_after_each_failure_in_each_phase(string kind, string phase)
    {
        await using var rack = await Rack.StartAsync("fence_rack", restarts: true, kind: kind);
        var (guest, host) = (await CreateGuestAsync(rack), rack.A);

        foreach (var victim in Victims)
        {
            host = await InterruptAsync(rack, guest, host, phase, victim, isSource: false);
            host = await InterruptAsync(rack, guest, host, phase, victim, isSource: true);
        }

        await guest.VerifyAsync(host, stops: 2 * Victims.Length);
    }

    static async Task<CountingGuest> CreateGuestAsync(Rack rack)
    {
        var guest = await CountingGuest.CreateAsync(rack, then: "rack add_monitor; spm guest register vm --restart on; virsh start vm");
        await guest.RunsOnAsync(rack.A);
        return guest;
    }

    /// <summary>Neither a token nor root opens a tunnel, and the user of the other guests reaches none of its sockets.</summary>
    static async Task RefusesOthersAsync(RackHost from, RackHost to)
    {
        var token = await to.DoAsync("spm access add ann --role admin");
        var stream = $"v1/tunnels/{await to.DoAsync("ls -d /run/spm/migration-* | cut -d- -f2")}/libvirt";
        const string Upgrade = "curl -sk -H 'Connection: Upgrade' -H 'Upgrade: spm'";
        Assert.Contains("only another host", await to.DoAsync($"{Upgrade} --unix-socket /run/spm/api.sock http://localhost/{stream}"));
        var withToken = $"{Upgrade} -H 'Authorization: Bearer {token}' https://192.0.2.2:7400/{stream}";
        Assert.Contains("only another host", await to.DoAsync(withToken));
        foreach (var host in new[] { from, to })
        {
            Assert.Equal("700 root", await host.DoAsync("stat -c '%a %U' /run/spm/migration-*"));
        }
    }

    /// <returns>The host that runs the guest afterwards.</returns>
    async Task<RackHost> InterruptAsync(Rack rack, CountingGuest guest, RackHost from, string phase, string victim, bool isSource)
    {
        var to = from == rack.A ? rack.B : rack.A;
        var (failing, other) = isSource ? (from, to) : (to, from);
        var (starts, drops) = (CountStarts(rack), CountLines(rack, to, Dropped));
        var held = new HeldMigration(from, to, guest);
        await held.BeginAsync(phase);

        var watch = Stopwatch.StartNew();
        await (victim == "host" ? failing.PowerAsync("off") : failing.DoAsync($"kill -9 $(cat /run/{victim}.pid)"));
        await held.ReleaseAsync();
        await (victim == "host" ? Task.CompletedTask : failing.DoAsync($"sleep 1; rack {(victim == "node" ? "nodes" : "libvirt")}"));
        var host = victim == "host" ? other : await AwaitOneCopyAsync(rack, held);
        await guest.RunsOnAsync(host);
        output.WriteLine($"the {victim} of the {(isSource ? "source" : "destination")} failed in phase {phase}: after "
            + $"{watch.Elapsed.TotalSeconds:0} s, the guest wrote on the {(host == from ? "source" : "destination")}. "
            + $"{(await held.Command).Error.Trim()}");

        await failing.PowerAsync("on");
        await Task.WhenAll(rack.A.ReadyAsync(), rack.B.ReadyAsync());
        Assert.Same(host, await AwaitOneCopyAsync(rack, held));
        await host.UntilAsync($"spm guest list --all | grep -E '^vm +running +{host.Name}'; spm guest set vm --restart on");
        // This renews the guest's attempts.
        await host.DoAsync("spm guest start vm");
        var hasRestarted = CountStarts(rack) > starts;
        // Only the loss of a host may cost the guest its memory, or that of a libvirt that had yet to accept the guest. One that was
        // frozen may also drop the unread request to do so.
        var isUnaccepted = phase == Written && (!isSource || CountLines(rack, to, Dropped) > drops);
        Assert.True(!hasRestarted || victim == "host" || isUnaccepted, "the guest was restarted");
        Assert.True(hasRestarted || phase != Written || host == to, "the source has continued with stale memory");
        Assert.True(!hasRestarted || isSource || phase == Written, "the source has lost a guest that it still had");
        return host;
    }

    static async Task<RackHost> AwaitOneCopyAsync(Rack rack, HeldMigration held)
    {
        await held.Command;
        List<RackHost> hosts = [];
        await Task.WhenAll(rack.A.UntilAsync(IsSettled), rack.B.UntilAsync(IsSettled));
        await Rack.UntilAsync("exactly one host has the guest", async () =>
        {
            hosts.Clear();
            foreach (var host in new[] { rack.A, rack.B })
            {
                hosts.AddRange((await host.TypeAsync(HasQemu)).ExitCode == 0 ? [host] : []);
            }
            return hosts.Count == 1;
        });
        return hosts[0];
    }

    /// <summary>A QEMU that receives a migration has the argument <c>-incoming</c>.</summary>
    static int CountStarts(Rack rack) =>
        new[] { rack.A, rack.B }.Sum(host => CountLines(rack, host, "starting up libvirt") - CountLines(rack, host, "-incoming defer"));

    static int CountLines(Rack rack, RackHost host, string text)
    {
        var log = $"{rack.Folder}/{host.Name}/log/libvirt/qemu/vm.log";
        return File.Exists(log) ? File.ReadLines(log).Count(line => line.Contains(text, StringComparison.Ordinal)) : 0;
    }
}

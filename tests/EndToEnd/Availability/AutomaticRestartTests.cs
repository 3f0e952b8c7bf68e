using System.Text.RegularExpressions;

namespace OvirtSpm.EndToEnd.Availability;

/// <summary>The SPM restarts marked guests under real libvirt, without a cluster manager.</summary>
[Trait("suite", "libvirt")]
public sealed class AutomaticRestartTests
{
    const string Agent = "fence_rack", Guide = "guides/high-availability.md";

    /// <summary>H21: after its join, a host needs two renewals to have seen the other one.</summary>
    static readonly TimeSpan Acquaintance = TimeSpan.FromSeconds(15);

    [Fact]
    public async Task Marked_guests_outlive_a_follower_and_then_the_SPM_and_the_others_stay_off()
    {
        await using var rack = await Rack.StartAsync(Agent, restarts: true);
        var (a, b) = (rack.A, rack.B);
        var guest = await CountingGuest.CreateAsync(rack, loader: CountingGuest.SeaBios);
        await CountingGuest.CreateAsync(rack, "stopped", then: $"{MarkAndStart("stopped")}; virsh destroy stopped");
        await CountingGuest.CreateAsync(rack, "saved", then: $"{MarkAndStart("saved")}; virsh managedsave saved");
        await CountingGuest.CreateAsync(rack, "plain");
        var listed = await b.DoAsync(Regex.Replace(ManualSection.Script(Guide, "Mark a guest"), @"\bdb\b", guest.Name));
        Assert.Matches(@"vm +running +hosta +\S+ +on\b", listed);
        Assert.Matches(@"plain +running +hosta +\S+ +off\b", listed);

        await FailOverAsync(guest, a, b, "first");
        // R39: a host that was found off stays off.
        Assert.Equal(1, a.Boots);
        await a.PowerAsync("on");
        await a.ReadyAsync();
        await Task.Delay(Acquaintance);
        await FailOverAsync(guest, b, a, "second");

        await b.PowerAsync("on");
        await b.ReadyAsync();
        Assert.Equal(("vm", ""), (await a.DoAsync("virsh list --name"), await b.DoAsync("virsh list --name")));
        await a.UntilAsync($"{RackHost.Get}/health | grep \"guest 'plain' .*spm guest start plain\"");
        var events = await a.DoAsync(ManualSection.Script(Guide, "After a failure"));
        Assert.Contains("guest 'vm' was restarted on 'hosta' after a failure of 'hostb'", events);
        await a.DoAsync("spm guest start plain; virsh start saved");
        await b.DoAsync(ManualSection.Script(Guide, "Order and hosts").Replace("db", "plain").Replace("host1,host2", "hosta,hostb"));
        await b.DoAsync("spm guest stop plain --force");
        Assert.Matches(@"plain +stopped +hosta +\S+ +off +1 +hosta,hostb", await b.DoAsync("spm guest list --all"));
        await a.DoAsync("""
            virsh dumpxml plain | sed 's,<on_crash>.*,<on_crash>preserve</on_crash>,; s,</devices>,<panic model="isa"/>&,' >/run/plain.xml
            spm guest register plain --file /run/plain.xml
            spm guest start plain
            virsh qemu-monitor-command plain --hmp 'o /b 0x505 1'
            """);
        await b.UntilAsync("spm guest list --all | grep 'plain *panicked *hosta'");
        await a.RefusedAsync("spm guest start plain", "its kernel has panicked");
        await guest.VerifyAsync(a, stops: 4);
    }

    [Theory(Explicit = true)]
    [InlineData("file", null)]
    [InlineData("block", "block")]
    [InlineData("block", "file")]
    public async Task A_guest_restarts_in_a_directory_and_with_two_domains(string kind, string? next)
    {
        await using var rack = await Rack.StartAsync(Agent, next: next, restarts: true, kind: kind);
        var guest = await CountingGuest.CreateAsync(rack, loader: CountingGuest.SeaBios, then: MarkAndStart("vm"));
        await guest.RunsOnAsync(rack.A);
        await rack.A.DoAsync(next is null ? "true" : "spm volume create data --size 8M --domain next; spm guest attach vm data");
        // A new SPM has no proof yet, and may have the agent switch off a host that is already off (H3).
        await rack.B.DoAsync(next is null ? "true" : "spm host handover --to hostb --domain next");
        rack.SetFlag("hosta/broken");
        await (kind == "block" ? rack.WitnessedAsync(rack.A) : Task.CompletedTask);

        await FailOverAsync(guest, rack.A, rack.B, "first");

        // R59: each domain's SPM has its own proof.
        Assert.DoesNotContain("off hosta", rack.AgentActions);
        Assert.Equal(next is not null, (await rack.B.DoAsync("virsh domblklist vm")).Contains("vdb"));
        await guest.VerifyAsync(rack.B, stops: 2);
    }

    [Theory(Explicit = true)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_guest_runs_once_after_a_host_has_died_during_its_migration(bool sourceDies)
    {
        await using var rack = await Rack.StartAsync(Agent, restarts: true);
        var guest = await CountingGuest.CreateAsync(rack, then: MarkAndStart("vm"));
        await Task.Delay(Acquaintance);
        var (victim, survivor) = sourceDies ? (rack.A, rack.B) : (rack.B, rack.A);
        rack.SetFlag($"{victim.Name}/broken");
        await rack.A.DoAsync("""
            virsh migrate --live --bandwidth 1 vm qemu+tcp://hostb/system >>/var/log/boot.log 2>&1 &
            rack await sh -c "virsh -c qemu+tcp://hostb/system domstate vm | grep paused"
            """);

        await victim.PowerAsync("off");

        if (!sourceDies)
        {
            // The source goes on sending until libvirt gives its destination up. No guest is down, so nothing fences that host.
            await survivor.UntilAsync("grep ^error: /var/log/boot.log");
            await survivor.BecomeSpmAsync();
            await survivor.UntilAsync("spm host confirm-dead hostb --yes hostb");
        }
        await guest.RunsOnAsync(survivor);
        await guest.VerifyAsync(survivor, stops: 1);
    }

    [Fact(Explicit = true)]
    public async Task With_a_dead_controller_a_guest_waits_until_the_outlets_are_configured()
    {
        await using var rack = await Rack.StartAsync(Agent, restarts: true);
        var guest = await CountingGuest.CreateAsync(rack, then: MarkAndStart("vm"));
        await Task.Delay(Acquaintance);
        rack.SetFlag("dead-controller");
        rack.SetFlag("hosta/broken");

        await rack.A.PowerAsync("off");
        await rack.B.UntilAsync("{ spm health || true; } | grep \"guest 'vm' may be down.*confirm-dead hosta\"");
        await rack.B.DoAsync("""
            umask 077; mkdir /etc/spm/fence/hosta.level2
            for side in left right; do printf '%s\n' agent=fence_rack port=hosta outlet=$side >/etc/spm/fence/hosta.level2/$side; done
            """);

        await guest.RunsOnAsync(rack.B);
        await guest.VerifyAsync(rack.B, stops: 1);
    }

    [Fact(Explicit = true)]
    public async Task Nothing_restarts_in_an_upgrade_or_a_split_nor_after_a_stop_that_no_node_has_seen()
    {
        await using var rack = await Rack.StartAsync(Agent, restarts: true);
        var (a, b) = (rack.A, rack.B);
        var guest = await CountingGuest.CreateAsync(rack, then: MarkAndStart("vm"));
        const string StopNode = "node=$(cat /run/node.pid); kill $node; rack await test ! -e /proc/$node";
        var expiry = TimeSpan.FromSeconds(40);
        foreach (var host in new[] { a, b })
        {
            await host.DoAsync($"{StopNode}; rack nodes");
            await host.ReadyAsync();
        }
        await b.BecomeSpmAsync();
        await Task.Delay(Acquaintance);
        await rack.DoAsync("cable", "hosta", "down");
        await Task.Delay(expiry);
        await rack.DoAsync("cable", "hosta", "up");
        await guest.RunsOnAsync(a);
        Assert.Equal((1, 1, 0), (a.Boots, b.Boots, guest.WritesOn(b)));

        await a.DoAsync("kill -9 $(cat /run/node.pid); virsh destroy vm");
        await a.PowerAsync("off");
        await a.PowerAsync("on");
        await b.UntilAsync("spm guest list --all | grep 'vm *stopped *hosta'");
        Assert.Equal("", await b.DoAsync("spm events --kind guest-restarted --json | grep restarted || true"));
    }

    static string MarkAndStart(string guest) => $"spm guest register {guest} --restart on; virsh start {guest}";

    /// <summary>Cuts the power of the guest's host, and checks the firmware state with which the guest then starts.</summary>
    static async Task FailOverAsync(CountingGuest guest, RackHost victim, RackHost survivor, string text)
    {
        var firmware = await guest.ChangeFirmwareAsync(victim, text);
        await survivor.UntilAsync(CountingGuest.PoolHas(firmware));
        await victim.PowerAsync("off");
        await guest.RunsOnAsync(survivor);
        Assert.Equal(firmware, await guest.InitialFirmwareAsync(survivor));
    }
}

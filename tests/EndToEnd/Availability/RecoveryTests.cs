namespace OvirtSpm.EndToEnd.Availability;

/// <summary>R59, R61 and R62 between real nodes. <see cref="RecoveryTimeTests"/> measures how long they take.</summary>
[Trait("suite", "libvirt")]
public sealed class RecoveryTests
{
    /// <summary>The SPM is not proven dead within any test, so only a fence ends an interim.</summary>
    const string Options = "--io-timeout 3 --watchdog-timeout 3600 --takeover quick";

    /// <summary>The SPM then carries out a change, and does not reply.</summary>
    internal const string HoldReplies = """
        mkdir -p /etc/spm/hooks.d/after
        printf '#!/bin/sh\nrm "$0"; touch %s/held; sleep 50\n' "$RACK" | install /dev/stdin /etc/spm/hooks.d/after/slow
        """;

    [Fact]
    public async Task R61_a_command_can_be_interrupted_and_outlasts_an_SPM_that_is_proven_off()
    {
        await using var rack = await Rack.StartAsync("fence_rack", Options);
        var (follower, spm) = (rack.A, rack.B);
        await spm.DoAsync(HoldReplies);
        await follower.RefusedAsync(
            "spm disk create first 8M & rack await test -e $RACK/held; kill $!; rm $RACK/held; wait $!", "may still take effect");
        await spm.DoAsync(HoldReplies);
        await rack.WitnessedAsync(spm);
        var command = follower.DoAsync("spm disk create second 8M");
        await follower.UntilAsync("test -e $RACK/held");

        await spm.PowerAsync("off");

        await command.WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);
        Assert.Equal("1", await follower.DoAsync("spm disk list | grep -cw second"));
        Assert.Contains("was found off", await follower.DoAsync("spm events --kind host-fenced"));
        Assert.DoesNotContain("off hostb", rack.AgentActions);
        Assert.Contains("'hostb' is lost: it was fenced or found off", (await follower.TypeAsync("spm health")).Output);
    }

    [Fact]
    public async Task R62_a_restart_keeps_the_host_id_unless_the_node_is_renamed_and_a_change_waits_for_the_join()
    {
        await using var rack = await Rack.StartAsync(agent: null, Options);
        const string Restart = """
            node=$(cat /run/node.pid); kill -HUP $node; rack await test ! -e /proc/$node; grep 'host id' /var/log/node.log | tail -n 1
            rack nodes; rack await curl -fs --unix-socket /run/spm/api.sock http://localhost/v1/status
            """;

        Assert.EndsWith("host id kept for the next process", await rack.A.DoAsync(Restart));
        await rack.A.DoAsync("spm disk create first 8M");
        await rack.A.DoAsync("""sed -i 's/^{/{"name": "renamed",/' /etc/spm/node.json""");
        Assert.EndsWith("host id released", await rack.A.DoAsync(Restart));

        await rack.A.DoAsync("spm disk create second 8M");
        await rack.B.UntilAsync("spm host list | grep 'renamed.*live'");
    }

    [Fact(Explicit = true)]
    public async Task R61_a_handover_does_not_abort_a_request_that_the_former_SPM_completes()
    {
        await using var rack = await Rack.StartAsync(agent: null, Options);
        await rack.B.DoAsync($"spm disk create db 8M; spm disk snapshot db old\n{HoldReplies.Replace("sleep 50", "sleep 15")}");
        var revert = rack.A.DoAsync("spm snapshot revert db old --yes");
        await rack.A.UntilAsync("test -e $RACK/held");

        await rack.A.BecomeSpmAsync();

        Assert.DoesNotContain("failover", await revert);
    }

    [Fact(Explicit = true)]
    public async Task R61_a_command_stops_waiting_for_the_task_of_a_host_that_is_fenced()
    {
        await using var rack = await Rack.StartAsync("fence_rack", Options, restarts: true);
        var guest = await CountingGuest.CreateAsync(rack, then: "spm guest register vm --restart on; virsh start vm");
        await guest.RunsOnAsync(rack.A);
        await rack.A.DoAsync($"""
            spm disk snapshot {guest.Disk} old
            virsh qemu-monitor-command --hmp vm 'qemu-io -d /machine/peripheral/virtio-disk0/virtio-backend "write 2M 6M"'
            """);
        await rack.WitnessedAsync(rack.A);
        var deletion = rack.B.RefusedAsync($"spm snapshot delete {guest.Disk} old --speed 64K", "has ended with its host, 'hosta'");
        await rack.B.UntilAsync("spm task list | grep 'merge.*running'");

        await rack.A.PowerAsync("off");

        await deletion.WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);
        await guest.RunsOnAsync(rack.B);
    }
}

using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Availability;

/// <summary>Pacemaker's stock agent restarts registered guests, and the SPM fences through Pacemaker.</summary>
[Trait("suite", "libvirt")]
public sealed class PacemakerTests
{
    const string Agent = "fence_pacemaker";

    [Fact]
    public async Task After_a_power_failure_the_guest_runs_on_the_other_host_with_its_writes_its_NVRAM_and_its_TPM()
    {
        await using var rack = await Rack.StartAsync(Agent);
        var guest = await CountingGuest.CreateAsync(rack, loader: CountingGuest.SeaBios);
        var firmware = await guest.ChangeFirmwareAsync(rack.A, "changed");
        await rack.ManageAsync(guest);
        await rack.B.UntilAsync(CountingGuest.PoolHas(firmware));
        rack.SetFlag("hosta/broken");

        await rack.A.PowerAsync("off");

        await guest.RunsOnAsync(rack.B);
        Assert.Equal(firmware, await guest.InitialFirmwareAsync(rack.B));
        await guest.VerifyAsync(rack.B, stops: 2);
    }

    [Fact(Explicit = true)]
    public async Task A_guest_may_take_a_minute_to_migrate_and_to_shut_down_and_a_failed_migration_is_not_repeated()
    {
        const string Log = "/var/log/pacemaker/pacemaker.log";
        await using var rack = await Rack.StartAsync(Agent);
        var guest = await CountingGuest.CreateAsync(rack, then: """
            virsh dumpxml vm | sed "s/>32768</>131072</" | virsh define /dev/stdin; spm guest register vm; virsh start vm
            """);
        await guest.RunsOnAsync(rack.A);
        await rack.ManageAsync(guest, forcesStop: false);

        // 64 MiB of unused memory get random content, which takes a minute at 1 MiB/s.
        await rack.A.DoAsync("""
            qemu=$(cat /run/libvirt/qemu/vm.pid)
            memory=$(virsh qemu-monitor-command vm --hmp gpa2hva 0x2000000 | grep -o '0x[0-9a-f]*' | tail -n 1)
            dd if=/dev/urandom of=/proc/$qemu/mem bs=1M count=64 iflag=fullblock seek=$((memory)) oflag=seek_bytes conv=notrunc
            virsh migrate-setspeed vm 1
            crm node standby hosta
            """);
        await rack.A.UntilAsync("virsh domjobinfo vm | grep -E 'Time elapsed: *[5-9][0-9]{4} '");
        await guest.RunsOnAsync(rack.B);
        await rack.A.DoAsync("crm_resource --wait; crm node online hosta");
        await rack.SettledAsync(guest, rack.B);
        Assert.Equal("1", await rack.A.DoAsync($"grep -c 'Result of migrate_to operation for vm on hosta: ok' {Log}"));

        // After a failed migration, Pacemaker shuts the guest down and starts it on the other host.
        await rack.B.DoAsync("virsh migrate-setspeed vm 1; crm node standby hostb");
        await rack.B.UntilAsync("virsh domjobinfo vm | grep -E 'Time elapsed: *[1-9][0-9]{4} '");
        await rack.B.DoAsync("virsh domjobabort vm");
        await rack.B.UntilAsync($"grep 'Issuing graceful shutdown' {Log}");
        await Task.Delay(TimeSpan.FromSeconds(65));
        await guest.RunsOnAsync(rack.B);
        // The guest has no operating system that would power it off.
        await rack.B.DoAsync("virsh qemu-monitor-command vm --hmp quit || true");
        await guest.RunsOnAsync(rack.A);
        Assert.Equal("1", await rack.B.DoAsync($"grep -c 'Result of migrate_to operation for vm on hostb' {Log}"));
        await guest.VerifyAsync(rack.A, stops: 1);
    }

    [Fact(Explicit = true)]
    public Task The_guest_restarts_during_a_backup_and_after_a_snapshot_and_a_hot_plug() => InterruptAsync(
        disks: 2, ("spm volume backup --guest vm --serve", "true"),
        ("spm snapshot create vm-disk --name first; spm volume create data --size 8M; spm guest attach vm data", "true"));

    [Fact(Explicit = true)]
    public Task The_guest_restarts_during_a_merge_and_a_migration() => InterruptAsync(
        disks: 1,
        ($"""
            spm snapshot create vm-disk --name first
            {Libvirt.IdleGuest.Write(0, 2, 7)}
            {Libvirt.IdleGuest.Write(0, 5, 7)}
            spm snapshot delete vm-disk first --speed 1K >>/var/log/boot.log 2>&1 &
            """, "virsh blockjob vm vda --raw | grep cur="),
        ("virsh migrate --live --bandwidth 1 vm qemu+tcp://$other/system >>/var/log/boot.log 2>&1 &",
            "virsh -c qemu+tcp://$other/system domstate vm | grep paused"));

    /// <summary>Powers the guest's host off after each action, as soon as the command that is its sign succeeds.</summary>
    static async Task InterruptAsync(int disks, params (string Action, string Sign)[] rounds)
    {
        await using var rack = await Rack.StartAsync(Agent);
        var guest = await CountingGuest.CreateAsync(rack);
        await rack.ManageAsync(guest);
        var victim = rack.A;
        foreach (var (action, sign) in rounds)
        {
            var other = victim == rack.A ? rack.B : rack.A;
            await other.BecomeSpmAsync();
            await victim.DoAsync($"other={other.Name}; {action}\nrack await sh -c \"{sign}\"");
            await victim.PowerAsync("off");
            await guest.RunsOnAsync(other);
            await victim.PowerAsync("on");
            await rack.SettledAsync(guest, victim = other);
        }
        Assert.Equal($"{disks}", await victim.DoAsync("virsh domblklist vm | grep -c ' vd'"));
        Assert.Equal(2 + rounds.Length, rack.A.Boots + rack.B.Boots);
        await guest.VerifyAsync(victim, rounds.Length);
    }

    [Fact(Explicit = true)]
    public async Task A_guest_with_disks_in_two_domains_restarts()
    {
        await using var rack = await Rack.StartAsync(Agent, next: "block");
        var guest = await CountingGuest.CreateAsync(rack);
        await rack.A.DoAsync("spm volume create data --size 8M --domain next; spm guest attach vm data; spm snapshot create data");
        await rack.ManageAsync(guest);
        await rack.B.DoAsync("spm host handover --to hostb --domain next");
        await rack.A.PowerAsync("off");
        var host = rack.B;
        await guest.RunsOnAsync(host);
        await rack.A.PowerAsync("on");
        await rack.SettledAsync(guest, host);
        Assert.Contains("vdb", await host.DoAsync("virsh domblklist vm"));
        Assert.Equal(1, rack.B.Boots);
        await guest.VerifyAsync(host, stops: 1);
    }

    [Theory(Explicit = true)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_split_brain_without_working_fencing_starts_no_second_guest(bool agentLies)
    {
        await using var rack = await Rack.StartAsync(Agent);
        var guest = await CountingGuest.CreateAsync(rack);
        await rack.ManageAsync(guest);
        rack.SetFlag("lies");
        await rack.B.DoAsync($"crm_attribute -n stonith-enabled -v {(agentLies ? "true" : "false")}; crm_resource --wait");
        await rack.DoAsync("cable", "hosta", "down");
        // Four refusals outlast the 8 T after which a silent host would be fenced.
        await rack.B.UntilAsync("[ $(grep -c 'Result of start operation for vm on hostb: error' /var/log/pacemaker/pacemaker.log) -ge 4 ]");
        await rack.B.RefusedAsync("spm host fence hosta --yes", agentLies ? "its host id has changed" : "fencing is disabled");
        await rack.B.RefusedAsync("spm guest start vm");
        await guest.RunsOnAsync(rack.A);
        Assert.Equal(0, guest.WritesOn(rack.B));
    }

    [Fact(Explicit = true)]
    public async Task H5_while_all_nodes_are_down_no_host_is_fenced_and_a_guest_can_be_stopped()
    {
        await using var rack = await Rack.StartAsync(Agent);
        var (guest, other) = (await CountingGuest.CreateAsync(rack), await CountingGuest.CreateAsync(rack, "other"));
        await rack.ManageAsync(guest);
        var report = (await rack.A.TypeAsync("spm doctor")).Output;
        Assert.All(["it repeats refused starts", "'hostb' is on"], finding => Assert.Contains(finding, report));
        await rack.A.RefusedAsync("spm host evacuate hosta --to hostb", "crm node standby hosta");
        await rack.A.DoAsync("crm_standby -N hosta -v on");
        await guest.RunsOnAsync(rack.B);
        // Pacemaker abandons a migration if its source leaves standby before the last step.
        await rack.A.DoAsync("crm_resource --wait; crm_standby -N hosta -v off");
        await rack.SettledAsync(guest, rack.B);

        await Task.WhenAll(rack.A.DoAsync("kill $(cat /run/node.pid)"), rack.B.DoAsync("kill $(cat /run/node.pid)"));
        await Task.Delay(TimeSpan.FromSeconds(200));
        await rack.B.DoAsync("crm_resource -r vm --meta -p target-role -v Stopped; crm_resource --wait");
        Assert.Equal("", await rack.B.DoAsync("virsh list --name"));

        await Task.WhenAll(rack.A.DoAsync("rack nodes"), rack.B.DoAsync("rack nodes"));
        await other.RunsOnAsync(rack.A);
        await rack.B.UntilAsync($"{RackHost.Get}/definitions | grep '\"stopped\",\"host\":\"hostb\"'");
        Assert.Equal((1, 1), (rack.A.Boots, rack.B.Boots));
    }

    [Fact]
    public async Task H2_the_agent_refuses_a_cluster_whose_fence_may_not_end_the_boot()
    {
        await using var rack = await Rack.StartAsync(Agent);
        await rack.B.UntilAsync("crm_mon -1 | grep 'Online:.*hosta hostb'");
        static string Device(string type) => "cibadmin --replace --scope resources --xml-text "
            + $"\"<resources><primitive id='d' class='stonith' type='{type}'/></resources>\"";
        static string Call(string lines) => $"printf '%s\\n' {lines} | fence_pacemaker";
        await rack.B.DoAsync("crm_attribute -n stop-all-resources -v true");
        await rack.B.RefusedAsync(Call("port=hostc action=status"), "no node 'hostc'");
        await rack.B.RefusedAsync($"{Device("fence_scsi")}; {Call("port=hosta action=off")}", "does not cut the power");
        await rack.B.RefusedAsync($"{Device("fence_sbd")}; {Call("port=hosta action=off")}", "sbd=trusted");
        await rack.B.DoAsync(Call("port=hosta sbd=trusted action=status"));

        // A host that boots alone has no quorum.
        await Task.WhenAll(rack.A.PowerAsync("off"), rack.B.PowerAsync("off"));
        await rack.B.PowerAsync("on");
        await rack.B.UntilAsync("test -e /run/booted; cibadmin --query");
        await rack.B.RefusedAsync(Call("port=hosta sbd=trusted action=off"), "no quorum");
    }
}

using OvirtSpm.EndToEnd.Nodes;
using OvirtSpm.EndToEnd.Proxmox;

namespace OvirtSpm.EndToEnd.Availability;

/// <summary>Registered guests under real libvirt and swtpm, without a cluster manager.</summary>
[Trait("suite", "libvirt")]
public sealed class RegisteredGuestTests
{
    [Fact(Explicit = true)]
    public async Task Definition_and_firmware_follow_the_guest_through_edits_migrations_and_a_power_failure()
    {
        await using var rack = await Rack.StartAsync("fence_rack");
        var (a, b) = (rack.A, rack.B);
        var guest = await CountingGuest.CreateAsync(rack, loader: CountingGuest.SeaBios, then: "virsh start vm; spm guest register vm");
        await guest.RunsOnAsync(a);
        await a.DoAsync("virsh managedsave vm; virsh start vm");
        await b.RefusedAsync("spm guest start vm", "is using it there");
        await b.RefusedAsync("spm guest unregister vm", "Run the command there");

        await a.DoAsync("virsh desc vm --config edited");
        await a.UntilAsync($"{RackHost.Get}/status | grep 'unsaved edits'");
        await a.DoAsync("spm guest register vm");
        await a.UntilAsync($"! {RackHost.Get}/status | grep 'unsaved edits'");
        await b.RefusedAsync("spm guest register vm", "older than the pool's");
        await guest.ChangeFirmwareAsync(a, "first");
        await a.DoAsync("virsh destroy vm");
        await b.RefusedAsync("virsh start vm", "outdated", "spm guest start vm");
        await b.DoAsync("spm guest start vm; virsh desc vm | grep edited");
        Assert.Equal(await guest.FirmwareAsync(a), await guest.InitialFirmwareAsync(b));

        await guest.RunsOnAsync(b);
        await b.DoAsync("virsh migrate --live vm qemu+tcp://hosta/system");
        var firmware = await guest.ChangeFirmwareAsync(a, "second");
        await b.UntilAsync(CountingGuest.PoolHas(firmware));
        await a.PowerAsync("off");
        await b.DoAsync("spm host evacuate hosta --to hostb");
        Assert.Equal(firmware, await guest.InitialFirmwareAsync(b));

        // The returning host still has the files of its interrupted run.
        await guest.RunsOnAsync(b);
        await guest.ChangeFirmwareAsync(b, "third");
        await a.PowerAsync("on");
        await a.ReadyAsync();
        await a.RefusedAsync("virsh start vm", "is using it there");
        await b.DoAsync("virsh destroy vm");
        await a.DoAsync("spm guest unregister vm; virsh start vm");
        Assert.Equal(await guest.FirmwareAsync(b), await guest.InitialFirmwareAsync(a));
        await guest.VerifyAsync(a, stops: 6);
        await b.RefusedAsync("virsh start vm", "is not registered", "spm guest register vm");
        await b.DoAsync("spm guest register vm; virsh start vm");
    }

    [Fact]
    public async Task H1_a_late_reply_of_the_agent_frees_no_disk_of_the_next_boot()
    {
        await using var rack = await Rack.StartAsync("fence_rack");
        var guest = await CountingGuest.CreateAsync(rack);
        rack.SetFlag("late");
        var fencing = rack.B.TypeAsync("spm host fence hosta --yes");
        await Rack.UntilAsync("hosta reboots", () => Task.FromResult(rack.A.Boots == 2));
        await rack.A.ReadyAsync();
        await rack.A.DoAsync("spm guest start vm");
        rack.SetFlag("late", isSet: false);
        NodeCluster.Report($"{await fencing}");
        await rack.B.RefusedAsync("spm guest start vm", "is using it there");
        await guest.RunsOnAsync(rack.A);
        await guest.VerifyAsync(rack.A, stops: 1);
    }

    [Fact(Explicit = true)]
    public async Task The_Proxmox_plugin_waits_for_the_fence_only_in_an_HA_worker()
    {
        Qemu.QemuTool.Need("json_xs", "libjson-xs-perl");
        await using var rack = await Rack.StartAsync("fence_rack", "--io-timeout 10 --watchdog-timeout 0");
        const string Disk = "\"san:vm-100-disk-0.qcow2\"";
        static Task<string> CallAsync(RackHost host, string call) => host.DoAsync($"echo '[{call}]' | perl -T -MStandIn "
            + $"-I{ProxmoxHost.Plugin} -I{ProxmoxHost.Scripts} {ProxmoxHost.Scripts}/host.pl {host.Name} /run/guest /run/spm/api.sock");
        Assert.Contains(Disk, await CallAsync(rack.A, "\"vdisk_alloc\", \"san\", 100, \"qcow2\", null, 8192"));
        await CallAsync(rack.A, $"\"start\", {Disk}");
        await rack.A.PowerAsync("off");
        Assert.Contains("a later attempt gets it fenced", await CallAsync(rack.B, $"\"start\", {Disk}"));
        Assert.Contains("\"log\":\"\"", await CallAsync(rack.B, $"\"ha_start\", {Disk}"));
        Assert.Equal(1, rack.A.Boots);
    }

    [Fact(Explicit = true)]
    public async Task An_evacuation_leaves_an_unmovable_guest_running_and_a_stopped_one_stopped()
    {
        await using var rack = await Rack.StartAsync(agent: null);
        var (a, b) = (rack.A, rack.B);
        var (one, two) = (await CountingGuest.CreateAsync(rack, "one"), await CountingGuest.CreateAsync(rack, "two"));
        var stuck = await CountingGuest.CreateAsync(rack, "stuck", then: """
            truncate -s 1M /run/guest/local; virsh attach-disk stuck /run/guest/local vdb --config; virsh start stuck
            """);
        await a.RefusedAsync("spm guest register stuck", "vdb", "spm guest import stuck");
        await a.DoAsync("virsh autostart one");
        await a.RefusedAsync("spm host evacuate hosta --to hostb", "2 of 3 guests moved", "stuck: not moved");
        await Task.WhenAll(one.RunsOnAsync(b), two.RunsOnAsync(b), stuck.RunsOnAsync(a));
        Assert.Equal("one", await b.DoAsync("virsh list --autostart --name"));
        await a.RefusedAsync("spm host evacuate hostb --to hosta", "in maintenance");
        await a.DoAsync("spm host maintenance hosta off; spm guest import stuck; spm guest list --all | grep 'stuck.*hosta *1-'");
        await a.BecomeSpmAsync();

        await b.DoAsync("virsh destroy two");
        await b.PowerAsync("off");
        await a.RefusedAsync("spm host evacuate hostb --to hosta", "spm host confirm-dead hostb");
        await a.UntilAsync($"{RackHost.Get}/hosts | grep '\"dead\"'");
        await a.DoAsync("spm guest list --all | grep 'one *unknown *hostb'");
        await a.DoAsync("spm host confirm-dead hostb --yes hostb; spm host evacuate hostb --to hosta");
        await one.RunsOnAsync(a);
        await a.DoAsync("spm guest list --all | grep 'two *stopped *hostb'");
        await one.VerifyAsync(a, stops: 1);
    }

    [Fact(Explicit = true)]
    public async Task The_definition_moves_between_a_LUN_and_a_directory_and_a_drain_takes_it_along()
    {
        await using var rack = await Rack.StartAsync(agent: null, next: "file");
        var (a, b) = (rack.A, rack.B);
        var guest = await CountingGuest.CreateAsync(rack, loader: CountingGuest.SeaBios);
        await b.DoAsync("spm volume move vm.guest --to-domain next");
        await b.UntilAsync(CountingGuest.PoolHas(await guest.ChangeFirmwareAsync(a, "moved")));
        await a.DoAsync("""
            spm volume create data --size 8M --domain next; spm guest attach vm data
            spm volume backup --all --auto --to $RACK/backup; virsh destroy vm
            """);
        await b.DoAsync("spm guest start vm; virsh domblklist vm | grep vdb");
        Assert.Equal(await guest.FirmwareAsync(a), await guest.InitialFirmwareAsync(b));
        await b.DoAsync("virsh destroy vm; spm domain drain next; spm guest detach vm data");
        Assert.DoesNotContain("vdb", await a.DoAsync("spm guest start vm; virsh domblklist vm"));
        Assert.Equal(await guest.FirmwareAsync(b), await guest.InitialFirmwareAsync(a));
        await guest.VerifyAsync(a, stops: 3);
        await b.DoAsync("spm guest restore $RACK/backup vm --name copy; virsh domblklist copy | grep vdb");
    }

    [Fact(Explicit = true)]
    public async Task A_UEFI_guest_with_two_disks_is_restored_into_an_empty_pool_after_a_killed_attempt()
    {
        await using var lost = await Rack.StartAsync(agent: null);
        var backups = $"{lost.Folder}/backup";
        var original = await CountingGuest.CreateAsync(lost, loader: CountingGuest.Ovmf, then: $"""
            head -c 200M /dev/urandom >$RACK/data; spm volume import $RACK/data --format raw --alias data; spm guest attach vm data
            virsh start vm --paused; printf changed | dd of=/var/lib/libvirt/qemu/nvram/vm_VARS.fd bs=1 seek=131000 conv=notrunc
            spm volume backup --guest vm --auto --to {backups} --checkpoint old
            virsh destroy vm; virsh desc vm --config newest
            spm volume backup --all --auto --to {backups} --checkpoint new; spm backup verify {backups}
            [ $(stat -c %a {backups}/old/vm.guest.tar) = 600 ]
            """);
        var firmware = await original.FirmwareAsync(lost.A);
        await lost.A.RefusedAsync($"spm guest restore {backups} vm", "already has the guest 'vm'");
        await Task.WhenAll(lost.A.PowerAsync("off"), lost.B.PowerAsync("off"));

        await using var rack = await Rack.StartAsync(agent: null);
        await rack.A.DoAsync($"""
            spm guest restore {backups} vm &
            until [ $({RackHost.Get}/volumes | grep -o '"volume"' | wc -l) = 2 ]; do kill -0 $!; sleep 0.05; done
            kill -9 $!
            spm guest restore {backups} vm
            [ $({RackHost.Get}/volumes | grep -o '"volume"' | wc -l) = 3 ]
            spm volume export data $RACK/data --format raw; cmp $RACK/data {lost.Folder}/data
            virsh desc vm | grep newest; virsh start vm --paused
            spm guest restore {backups} vm --name copy --checkpoint old; virsh start copy --paused
            """);
        Assert.Equal(firmware, await new CountingGuest(rack, "vm").InitialFirmwareAsync(rack.A));
        await rack.B.RefusedAsync($"spm guest restore {backups} vm", "the pool already has");
        await rack.A.RefusedAsync($"sed -i s/newest/latest/ {backups}/new/vm.guest.tar; spm backup verify {backups}", "checksum mismatch");
        await rack.A.RefusedAsync($"spm guest restore {backups} vm --name third", "checksum mismatch", "--checkpoint");
    }
}

using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Guest;
using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Libvirt;

/// <summary>Disks of libvirt's guests: extends, hot-plug, and the elements that the hook refuses.</summary>
[Trait("suite", "libvirt")]
public sealed class LibvirtDiskTests
{
    [Fact]
    public async Task On_a_LUN_the_watch_extends_ahead_of_the_guest_and_a_plugged_disk_comes_and_goes()
    {
        await using var pool = await LibvirtPool.StartAsync("block");
        var a = pool.A;
        await File.WriteAllBytesAsync($"{pool.Folder}/boot", BootSectorGuest.BootDisk(0, 10 << 11));
        // Boot code writes slowly, so it gets only the last part of the first 128 MiB.
        await pool.CreateGuestAsync("qemu-io -f qcow2 -c 'write -P 1 100M 120M' $(spm volume attach db); spm volume detach db");
        await NodeCluster.WaitAsync("the guest has filled its disk", () => Task.FromResult(a.Serial.EndsWith('#')));
        Assert.DoesNotContain('!', a.Serial);
        var disk = Assert.Single(Assert.Single(await a.GetAsync<GuestReply[]>("guests")).Disks);
        Assert.True(disk is { Extends: > 0, AllocatedBytes: > 128 << 20 }, $"{disk}");
        Assert.DoesNotContain("custom-monitor", await a.DoAsync("cat /var/log/libvirt/qemu/vm.log"));

        await a.DoAsync("spm volume create --size 64M --alias data; spm guest attach vm data; spm guest attach vm data");
        await a.WatchesAsync(disks: 2);
        await a.RefusedAsync("spm volume detach data", "in use by guest 'vm'");
        // This guest has no driver that would release a PCI device.
        await a.DoAsync("virsh destroy vm; virsh detach-disk vm vdc --config; spm volume delete data");
    }

    [Fact(Explicit = true)]
    public async Task R46_a_pull_through_libvirt_pauses_at_the_reserve_and_is_cancelled_or_resumed()
    {
        await using var pool = await LibvirtPool.StartAsync("block");
        await pool.InstallAsync();
        var a = pool.A;
        await a.DoAsync("""
            spm volume create --size 64M --alias data
            qemu-io -f qcow2 -c 'write -P 1 0 24M' $(spm volume attach data); spm volume detach data; spm guest attach vm data
            """);
        await a.WatchesAsync(disks: 2);
        foreach (var cancels in (bool[])[true, false])
        {
            var compacting = a.TypeAsync("spm volume compact data --speed 1M");
            await a.UntilAsync("the job runs", "virsh blockjob vm vdc 2>&1 | grep -q Pull");
            await a.DoAsync("spm domain set --reserve 1T");
            await a.UntilAsync("the job is paused", "virsh qemu-monitor-command vm query-jobs | grep -q paused");
            await pool.WritesOnAsync(a);
            var task = (await a.GetAsync<TaskReply[]>("guest-tasks")).Single(one => !one.HasEnded);
            await a.DoAsync(cancels ? $"spm task cancel {task.Task}" : "spm domain set --reserve 0");
            Assert.Equal(cancels, (await compacting).ExitCode != 0);
            await a.DoAsync("spm domain set --reserve 0");
        }
    }

    [Fact(Explicit = true)]
    public async Task In_a_directory_wrong_domains_are_refused_with_the_fix_and_other_guests_are_left_alone()
    {
        await using var pool = await LibvirtPool.StartAsync("file");
        var (a, b) = (pool.A, pool.B);
        await pool.InstallAsync();
        Task DefineAsync(LibvirtHost host, string disk) => host.DoAsync($"""
            virsh undefine other 2>/dev/null || true
            echo "<domain type='qemu'><name>other</name><memory unit='MiB'>16</memory><os><type machine='pc'>hvm</type></os>
                <devices><controller type='scsi' model='virtio-scsi'/>{disk}</devices></domain>" | virsh define /dev/stdin
            """);
        static string Disk(string path, string driver) =>
            $"<disk><driver {driver} error_policy='stop'/><source file='{path}'/><target dev='sda' bus='scsi'/></disk>";
        await DefineAsync(a, Disk(await a.DoAsync("spm volume info db --print libvirt-path"), "type='qcow2'"));
        await a.RefusedAsync("virsh start other", "in use by guest 'vm' on this host");

        var path = await b.DoAsync(
            "spm volume create --size 64M --alias 'my data' >/dev/null; spm volume info 'my data' --print libvirt-path");
        Assert.DoesNotContain(Path.GetFileName(path), await b.DoAsync("virsh pool-refresh spm; virsh vol-list spm"));
        foreach (var (driver, cause) in new[] { ("type='raw'", "the volume is qcow2"), ("type='qcow2' cache='unsafe'", "cache='unsafe'") })
        {
            await DefineAsync(b, Disk(path, driver));
            await b.RefusedAsync("virsh start other", cause, @"spm guest attach other my\ data");
        }
        await b.DoAsync("spm guest attach other 'my data'; virsh start other; virsh detach-disk other sda --persistent");
        await pool.ActiveOnlyOnAsync(a);
        await b.DoAsync("virsh destroy other");

        // An external snapshot keeps its disk attached until it is merged.
        await DefineAsync(b, Disk(path, "type='qcow2'"));
        await b.DoAsync("""
            virsh start other; virsh snapshot-create-as other --disk-only --no-metadata --diskspec sda,file=/run/guest/overlay
            virsh destroy other
            """);
        Assert.Contains("external snapshot", await b.DoAsync("spm status 2>&1"));
        await b.DoAsync("virsh start other; virsh blockcommit other sda --active --shallow --pivot --delete; virsh destroy other");
        await pool.ActiveOnlyOnAsync(a);

        await b.DoAsync("chmod -x /etc/libvirt/hooks/qemu.d/spm");
        await DefineAsync(b, Disk(path, "type='qcow2'"));
        await b.RefusedAsync("virsh start other", "No such device or address");
        await b.DoAsync("""
            mkdir -p /etc/apparmor.d/abstractions; cd /etc/apparmor.d; rm -rf local
            : >abstractions/libvirt-qemu; : >usr.lib.libvirt.virt-aa-helper; mount -t tmpfs none /sys/kernel
            """);
        var findings = (await b.TypeAsync("spm doctor")).Output;
        Assert.All(["qemu.d/spm is missing or not executable", "nor snapshots on a LUN", "unable to read the chains"],
            finding => Assert.Contains(finding, findings));
        await b.DoAsync("spm libvirt setup; sed -i /starting/d /etc/libvirt/hooks/qemu.d/spm");
        Assert.Contains("is not the hook of this release", (await b.TypeAsync("spm doctor")).Output);
        await b.DoAsync("spm libvirt setup");
        Assert.Equal("2", await b.DoAsync("grep -rh '^[^#]' /etc/apparmor.d/local | wc -l"));
        Assert.DoesNotContain("Run 'spm libvirt setup'", (await b.TypeAsync("spm doctor")).Output);
        await b.KillAsync("node");
        await DefineAsync(b, "");
        await b.DoAsync("virsh start other");

        // A commit that QEMU refuses leaves the snapshot usable. AppArmor causes such refusals; here a read-only mount does.
        await a.DoAsync($"""
            base=$(readlink /run/spm/disks/db.*); spm snapshot create db --name s
            nsenter -m -t {LibvirtHost.Pid("qemu")} mount --bind -o ro $base $base
            """);
        await a.RefusedAsync("spm snapshot delete db s", "QEMU refused 'block-commit'");
        Assert.Equal("ready", (await a.GetAsync<VolumeReply>("volumes/db@s")).State);
        await a.DoAsync("spm snapshot delete db s --pull");
        await pool.WritesOnAsync(a);
    }
}

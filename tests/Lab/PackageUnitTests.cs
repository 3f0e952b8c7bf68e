using System.Diagnostics;
using OvirtSpm.Lab.Hosts;

namespace OvirtSpm.Lab;

/// <summary>The Debian package, installed by dpkg, with its units under systemd: each kind of storage works in their sandbox.</summary>
[Trait("suite", "lab-thin")]
public class PackageUnitTests
{
    /// <summary>For a script with a dozen commands, each of which starts .NET under emulation.</summary>
    static readonly TimeSpan Patience = 3 * LabWait.Patience;

    [Fact(Explicit = true)]
    public async Task Every_kind_of_storage_works_under_the_units_of_the_package()
    {
        await using var run = LabRun.Create();
        string[] disks = ["lun", "directory", "thin", "btrfs"];
        var (_, host) = await InstallAsync(run, [.. disks.Select(name => run.CreateLun(name, 12L << 30))]);
        await LunAsync(host);
        await DirectoryAsync(host);
        await ThinAsync(host);
        await BtrfsAsync(host);

        await host.DoAsync("""
            dpkg --purge ovirt-spm
            [ -z "$(systemctl list-units --no-legend --state=active 'spm-*.service')" ]
            """);
    }

    [Fact(Explicit = true)]
    public async Task R47_a_late_LUN_does_not_block_the_boot_and_a_shutdown_detaches_idle_disks()
    {
        await using var run = LabRun.Create();
        var (machine, host) = await InstallAsync(run, [run.CreateLun("lun", 12L << 30)]);
        await host.DoAsync("""
            spm domain create --domain /dev/sda --io-timeout 5
            mkdir -p /etc/spm
            echo '{ "domain": "/dev/late", "activation": "auto", "warmUp": false }' >/etc/spm/node.json
            printf '%s\n' '[Service]' Type=oneshot RemainAfterExit=yes ExecStart=/bin/true >/etc/systemd/system/libvirtd.service
            systemctl start spm-node libvirtd
            systemctl show -p StatusText spm-node | grep 'waiting for its LUN'
            ln -s sda /dev/late
            until systemctl show -p StatusText spm-node | grep leading; do sleep 3; done
            spm volume create db --size 1G --url 127.0.0.1
            spm volume attach db --url 127.0.0.1
            systemctl restart spm-node
            until systemctl show -p StatusText spm-node | grep leading; do sleep 3; done
            dmsetup ls | grep spmhold
            # Every service conflicts with this target. The real one cannot be started by hand.
            printf '%s\n' '[Unit]' DefaultDependencies=no >/etc/systemd/system/shutdown.target
            systemctl daemon-reload
            systemctl start shutdown.target
            """, Patience);
        Assert.Contains("\"activeOn\":[]", await host.DoAsync("spm volume list --domain /dev/sda --json"));
        Assert.Contains("No devices", await machine.DoAsync("dmsetup ls"));
    }

    internal static async Task<(LabHost Machine, LabSystemd Host)> InstallAsync(LabRun run, LabLun[] luns)
    {
        Assert.SkipUnless(File.Exists("/lib/systemd/systemd"), "no systemd for the virtual host (Debian package systemd)");
        var package = Environment.GetEnvironmentVariable("SPM_PACKAGE")
            ?? await RunAsync(Clone.At("spm"), "package", "--output", run.At("package"));
        var machine = await run.BootAsync(1, luns);
        var host = await LabSystemd.BootAsync(machine);
        // Under emulation it takes minutes to decompress the package, and to read the database of the borrowed root.
        await RunAsync("dpkg-deb", "--raw-extract", package, run.At("files"));
        await RunAsync("dpkg-deb", "--root-owner-group", "-Znone", "--build", run.At("files"), $"{host.Share}/spm.deb");
        await host.DoAsync($"""
            mount -t tmpfs dpkg /var/lib/dpkg
            mkdir /var/lib/dpkg/updates /var/lib/dpkg/info
            dpkg -i --force-depends {host.Share}/spm.deb
            """);
        return (machine, host);
    }

    /// <summary>A stand-in for libvirt-guests needs the node until it has stopped, and systemd stops both.</summary>
    static Task<string> LunAsync(LabSystemd host) => host.DoAsync("""
        mkdir -p /dev/disk/by-id
        ln -s ../../sda /dev/disk/by-id/wwn-0x5000000000000001
        spm init --domain /dev/disk/by-id/wwn-0x5000000000000001 --address 127.0.0.1 --yes
        grep /dev/watchdog /etc/spm/node.json
        systemctl is-active spm-node
        spm volume create --size 1G --alias disk --wait
        qemu-io -f qcow2 -c 'write -P 1 0 1M' "$(spm volume activate disk --print path)"
        dmsetup ls | grep -v 'No devices'
        spm volume deactivate disk
        spm snapshot create disk --name first
        spm volume activate disk
        printf '%s\n' '[Service]' Type=oneshot RemainAfterExit=yes 'ExecStop=/bin/sleep 5' 'ExecStop=/usr/bin/spm volume deactivate disk' \
            >/etc/systemd/system/libvirt-guests.service
        systemctl start libvirt-guests
        systemctl stop libvirt-guests spm-node
        [ "$(systemctl show --value -p Result libvirt-guests spm-node | xargs)" = 'success success' ]
        spm volume export disk /run/disk.qcow2 --format qcow2 --domain /dev/sda
        qemu-io -f qcow2 -c 'read -P 1 0 1M' /run/disk.qcow2
        """, Patience);

    static Task<string> DirectoryAsync(LabSystemd host) => host.DoAsync("""
        mkfs.ext4 -q -E lazy_itable_init=1,lazy_journal_init=1 /dev/sdb
        mkdir -p /srv/vms
        mount /dev/sdb /srv/vms
        mkdir /srv/vms/pool /srv/vms/old
        qemu-img create -q -f qcow2 /srv/vms/old/vm.qcow2 64M
        qemu-io -c 'write -P 3 0 1M' /srv/vms/old/vm.qcow2
        echo /srv/vms/old >/etc/spm/allowed-paths
        spm domain create --kind file --one-host --domain /srv/vms/pool
        echo '{ "domain": "/srv/vms/pool", "state": "/var/lib/spm/directory" }' >/etc/spm/node.json
        systemctl start spm-node
        export SPM_URL=127.0.0.1:7400
        spm volume create --size 16M --alias empty --wait
        spm volume create old --adopt /srv/vms/old/vm.qcow2 --format qcow2
        spm snapshot create old --name first
        qemu-io -f qcow2 -c 'read -P 3 0 1M' "$(spm volume activate old --print path)"
        spm volume deactivate old
        spm snapshot delete old first
        spm volume delete empty
        systemctl stop spm-node
        """, Patience);

    /// <summary>Under the sandboxed unit: lvm2 has to archive its metadata in /etc.</summary>
    static Task<string> ThinAsync(LabSystemd host) => host.DoAsync("""
        spm domain create --kind thin --domain vg:fast --device /dev/sdc
        echo '{ "domain": "vg:fast", "state": "/var/lib/spm/thin" }' >/etc/spm/node.json
        systemctl start spm-node
        export SPM_URL=127.0.0.1:7400
        spm volume create --size 64M --alias db
        qemu-io -f raw -c 'write -P 4 0 1M' "$(spm volume activate db --print path)"
        spm volume create --parent db --alias copy
        qemu-io -f raw -c 'read -P 4 0 1M' "$(spm volume activate copy --print path)"
        systemctl stop spm-node
        """, Patience);

    /// <summary>Under the unit for local domains, which may create setuid files.</summary>
    static Task<string> BtrfsAsync(LabSystemd host) => host.DoAsync("""
        spm domain create --kind btrfs --domain /srv/fast --device /dev/sdd
        echo '{ "domain": "/srv/fast", "listen": "127.0.0.1:7402" }' >/etc/spm/fast.json
        systemctl start spm-local@fast
        export SPM_URL=127.0.0.1:7402
        install -D -m 4755 /bin/true /srv/vms/tree/sbin/init
        tar -C /srv/vms/tree -cf /srv/vms/old/tree.tar .
        spm template add /srv/vms/old/tree.tar --format tree --alias base
        spm volume create --parent base --alias container
        [ -u "$(spm volume activate container --print path)/sbin/init" ]
        """, Patience);

    /// <summary>Runs a program on this machine, and returns what it printed.</summary>
    internal static async Task<string> RunAsync(string program, params string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true })!;
        var output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        Assert.True(process.ExitCode == 0, $"{program} {string.Join(' ', arguments)} failed");
        return output.Trim();
    }
}

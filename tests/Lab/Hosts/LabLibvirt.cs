using System.Reflection;
using System.Text.Json;
using OvirtSpm.Contracts;

namespace OvirtSpm.Lab.Hosts;

/// <summary>libvirtd with the package's hook on a virtual host. Its domain <c>vm</c> has one disk and no operating system.</summary>
internal sealed class LabLibvirt(LabNode node)
{
    const string GuestLog = "/var/log/libvirt/qemu/vm.log";

    public static void SkipUnlessInstalled() => Assert.SkipUnless(
        File.Exists("/usr/sbin/libvirtd") && File.Exists("/usr/bin/virsh"),
        "libvirt: it runs the guest (Debian packages libvirt-daemon, libvirt-daemon-driver-qemu and libvirt-clients)");

    public static async Task<LabLibvirt> StartAsync(LabNode node)
    {
        using var hook = new StreamReader(Assembly.Load("spm").GetManifestResourceStream("libvirt-hook")!);
        await File.WriteAllTextAsync($"{node.Host.Share}/hook", await hook.ReadToEndAsync());
        await node.Host.DoAsync($"""
            set -e
            for place in /etc/libvirt /var/lib/libvirt /var/log/libvirt /var/cache/libvirt /usr/local/bin; do
                mkdir -p $place; mount -t tmpfs -o mode=755 none $place
            done
            install -D {node.Host.Share}/hook /etc/libvirt/hooks/qemu.d/spm
            cd /usr/local/bin
            # libvirt clears the environment of its hooks.
            (echo '#!/bin/sh'; export -p | grep -E 'DOTNET_|SSL_'; echo 'SPM_URL={node.Url} exec {LabNode.Program} "$@"') >spm
            # qemu-io prints its results to QEMU's stdout.
            printf '%s\n' '#!/bin/sh' 'exec /usr/bin/stdbuf -oL /usr/bin/qemu-system-x86_64 "$@"' >qemu-system-x86_64
            chmod 755 *
            # Probing an emulator and running a BIOS are slow under emulation. This firmware consists of HLT instructions.
            rm -f /usr/bin/qemu-system-i386 /usr/bin/kvm
            head -c 65536 /dev/zero | tr '\0' '\364' >/tmp/firmware
            getent passwd libvirt-qemu >/dev/null || useradd --system --user-group libvirt-qemu
            printf '%s\n' 'cgroup_controllers = [ ]' 'stdio_handler = "file"' 'security_driver = "none"' >/etc/libvirt/qemu.conf
            printf '%s\n' 'auth_unix_rw = "none"' 'auth_tcp = "none"' 'listen_tls = 0' 'listen_tcp = 1' 'keepalive_interval = -1' \
                'host_uuid = "{Guid.NewGuid()}"' >/etc/libvirt/libvirtd.conf
            echo '{node.Host.Address} {node.Host.Name}' >>/etc/hosts
            PATH=/usr/local/bin:$PATH libvirtd --listen --daemon
            """);
        return new LabLibvirt(node);
    }

    /// <summary>Starts the guest on the permanent path of a thin volume.</summary>
    /// <returns>That path.</returns>
    public async Task<string> StartOnVolumeAsync(string volume)
    {
        await node.DoAsync("POST", "/v1/libvirt/paths");
        var path = $"/run/spm/disks/disk.{(await GetAsync<VolumeReply>($"volumes/{volume}")).Image}";
        await StartGuestAsync("block", $"<source dev='{path}'/><driver type='qcow2' cache='none' discard='unmap' error_policy='stop'/>");
        await WatchedAsync(volume);
        return path;
    }

    public async Task StartGuestAsync(string diskType, string sourceAndDriver)
    {
        await File.WriteAllTextAsync($"{node.Host.Share}/vm.xml", $"""
            <domain type='qemu'>
              <name>vm</name><memory unit='MiB'>16</memory>
              <os><type arch='x86_64' machine='pc'>hvm</type><loader type='rom'>/tmp/firmware</loader></os>
              <devices>
                <emulator>/usr/local/bin/qemu-system-x86_64</emulator><controller type='usb' model='none'/><memballoon model='none'/>
                <disk type='{diskType}' device='disk'>{sourceAndDriver}<target dev='vda' bus='virtio'/></disk>
              </devices>
            </domain>
            """);
        await VirshAsync($"'define {node.Host.Share}/vm.xml; start vm'");
    }

    public Task<string> VirshAsync(string arguments) => node.Host.DoAsync($"virsh --keepalive-interval 0 -c qemu:///system {arguments}");

    /// <summary>Runs qemu-io's reads and writes on the guest's device. All must succeed.</summary>
    public async Task IoAsync(params string[] requests)
    {
        var commands = requests.Select(request =>
            $"qemu-monitor-command vm --hmp qemu-io -d virtio-disk0/virtio-backend \\\"{request}\\\"");
        var output = await VirshAsync($"'{string.Join("; ", commands)}' && cat {GuestLog} && : >{GuestLog}");
        Assert.DoesNotMatch("(read|write|verification) failed", output);
        Assert.True(output.Split('\n').Count(line => line.Contains(" bytes at offset ")) == requests.Length, output);
    }

    /// <summary>Waits until the node watches the running guest on this volume.</summary>
    public async Task<GuestDiskReply> WatchedAsync(string volume)
    {
        GuestReply[] guests = [];
        await LabWait.UntilAsync(LabWait.Patience, () => $"{volume} is watched: {JsonSerializer.Serialize(guests)} {node.Log}", async () =>
            (guests = await GetAsync<GuestReply[]>("guests")) is [{ State: "running", Disks: [{ State: "quiet" or "full" } disk] }]
            && disk.Volume == volume);
        return guests[0].Disks[0];
    }

    /// <summary>Waits until the host has no map of these volumes.</summary>
    public Task UnmappedAsync(params string[] volumes) => LabWait.UntilAsync(LabWait.Patience, () => $"the maps are removed: {node.Log}",
        async () => !volumes.Any((await node.Host.DoAsync("dmsetup ls")).Replace("--", "-").Contains));

    public async Task<T> GetAsync<T>(string route) =>
        JsonSerializer.Deserialize<T>(await node.DoAsync("GET", $"/v1/{route}"), JsonSerializerOptions.Web)!;
}

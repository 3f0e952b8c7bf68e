using System.Text.RegularExpressions;
using OvirtSpm.Lab.Boot;

namespace OvirtSpm.Lab.Hosts;

/// <summary>A host that exports its disk with the kernel's NVMe/TCP target at two addresses, and connects to both.</summary>
internal sealed class LabNvme(LabHost host)
{
    const string Name = "nqn.2026-01.lab:lun", Target = "/sys/kernel/config/nvmet", Subsystem = $"{Target}/subsystems/{Name}";

    public static async Task<LabNvme> ConnectAsync(LabHost host, string disk)
    {
        await host.DoAsync($"""
            set -e
            {LabKernel.Load(LabKernel.Nvme)}
            mount -t configfs configfs /sys/kernel/config
            mkdir -p {Subsystem}/namespaces/1
            echo 1 >{Subsystem}/attr_allow_any_host
            printf %s {disk} >{Subsystem}/namespaces/1/device_path
            echo 1 >{Subsystem}/namespaces/1/enable
            for path in 1 2; do
                port={Target}/ports/$path
                mkdir $port
                echo tcp >$port/addr_trtype; echo ipv4 >$port/addr_adrfam
                echo 127.0.0.1$path >$port/addr_traddr; echo 4420 >$port/addr_trsvcid
                ln -s {Subsystem} $port/subsystems/{Name}
                echo transport=tcp,traddr=127.0.0.1$path,trsvcid=4420,nqn={Name},reconnect_delay=2,keep_alive_tmo=120 >/dev/nvme-fabrics
            done
            until [ -b /dev/nvme0n1 ] && [ -d /sys/block/nvme0c1n1 ]; do sleep 0.2; done
            """);
        return new LabNvme(host);
    }

    /// <summary>Writes the attributes that the manual's udev rule sets.</summary>
    public async Task SetTimeoutsAsync()
    {
        var attributes = Regex.Matches(await File.ReadAllTextAsync(Clone.At("docs/guides/luns.md")), @"ATTR\{(\w+)\}=""([-\d]+)""");
        Assert.Equal(2, attributes.Count);
        var writes = attributes.Select(attribute => $"echo {attribute.Groups[2]} >$controller/{attribute.Groups[1]}");
        await host.DoAsync($"set -e; for controller in /sys/class/nvme/*; do {string.Join("; ", writes)}; done");
    }

    public Task CutAsync(int path) => host.DoAsync($"rm {Target}/ports/{path}/subsystems/{Name}");

    public Task RestoreAsync(int path) => host.DoAsync($"ln -s {Subsystem} {Target}/ports/{path}/subsystems/{Name}");

    /// <summary>The array notices its larger disk, and tells the host, which needs no rescan.</summary>
    public Task AnnounceSizeAsync(long bytes) => host.DoAsync($"""
        set -e
        echo 1 >/sys/block/sda/device/rescan
        echo 1 >{Subsystem}/namespaces/1/revalidate_size
        until [ $(blockdev --getsize64 /dev/nvme0n1) = {bytes} ]; do sleep 0.2; done
        """);
}

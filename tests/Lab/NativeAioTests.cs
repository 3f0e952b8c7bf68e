using OvirtSpm.DataPath.Disks;
using OvirtSpm.Lab.Hosts;

namespace OvirtSpm.Lab;

[Trait("suite", "lab-block")]
public class NativeAioTests
{
    /// QEMU submits native AIO from its main loop. qemu-io has one too, and the devices are stacked like a volume and its tail.
    [Fact(Explicit = true)]
    public async Task Held_writes_do_not_stall_QEMU()
    {
        await using var run = LabRun.Create();
        var host = await run.BootAsync(1, run.CreateLun("lun", 64 << 20));
        var options = QemuDisk.BlockDevices([new(Guid.NewGuid(), "/dev/mapper/disk", IsDevice: true, IsRaw: true, ReadOnly: false)])[0];

        var output = await host.DoAsync($"""
            set -e
            dmsetup create --noudevsync tail --table '0 65536 linear /dev/sda 65536'
            dmsetup mknodes
            printf '0 65536 linear /dev/sda 0\n65536 65536 linear /dev/mapper/tail 0\n' | dmsetup create --noudevsync disk
            dmsetup mknodes
            dmsetup suspend --nolockfs --noflush tail
            set --
            for i in $(seq 0 255); do set -- "$@" -c "aio_write $((32736 + i * 64))k 64k"; done
            stdbuf -oL qemu-io --image-opts {options} "$@" -c 'read 0 4k' -c aio_flush >/tmp/output 2>&1 &
            until grep -q '^read 4096' /tmp/output; do kill -0 $!; sleep 0.2; done
            grep -c '^wrote' /tmp/output || true
            grep -c 'aio. (deleted)' /proc/$!/maps
            dmsetup resume --noudevsync tail
            wait
            grep -c '^wrote' /tmp/output
            """);

        Assert.Equal("0\n1\n256\n", output);
    }
}

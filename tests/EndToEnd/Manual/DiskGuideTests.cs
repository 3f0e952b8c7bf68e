using OvirtSpm.EndToEnd.Libvirt;

namespace OvirtSpm.EndToEnd.Manual;

/// <summary>Runs the guides for disks and guests from top to bottom, so that no page can contradict itself.</summary>
[Trait("suite", "libvirt")]
public sealed class DiskGuideTests
{
    [Fact]
    public async Task The_commands_of_the_README_lead_to_a_guest_that_returns_after_a_crash()
    {
        await using var reader = await GuideReader.StartAsync(isLun: false);
        var host = reader.Pool.A;
        await reader.DoAsync(host, "truncate -s 4M debian.iso");
        foreach (var command in ManualSection.ReadmeCommands())
        {
            await reader.TypeAsync(command.StartsWith("spm join", StringComparison.Ordinal) ? $"{command} # on host2" : command);
        }

        await host.DoAsync("kill -9 $(cat /run/libvirt/qemu/db.pid)");

        await host.UntilAsync("the guest has restarted", "spm events --kind guest-restarted | grep \"guest 'db' was restarted\"");
    }

    [Fact]
    public async Task The_guides_for_backups_and_disks_work_in_their_order()
    {
        await using var reader = await GuideReader.StartAsync(isLun: false);
        await reader.CreatePoolAsync();
        await reader.CreateGuestAsync();
        await reader.TypeAsync("spm guest register db");
        await reader.FollowAsync("backups");
        Assert.Equal("the lost line", await reader.DoAsync(reader.Pool.A, "cat fstab"));
        var timer = Assert.Single(ManualSection.Blocks("guides/backups.md"), block => block.Contains("[Service]"));
        Assert.Contains("DIRECTORY=/backup ", timer);
        await reader.FollowAsync("disks");
    }

    [Fact(Explicit = true)]
    public async Task The_guide_for_images_works_in_its_order()
    {
        await using var reader = await GuideReader.StartAsync(isLun: false);
        await reader.CreatePoolAsync();
        await reader.DoAsync(reader.Pool.A, """
            qemu-img create -f qcow2 disk.qcow2 2G; qemu-io disk.qcow2 -c 'write -P 1 0 64M'
            xz -0 <disk.qcow2 >cloud.qcow2.xz; sha256sum cloud.qcow2.xz >SHA256SUMS
            """);
        // The hosts reach no web server, so the files are named by their paths.
        reader.On("spm template add", (host, command) => reader.DoAsync(host, command.Replace("https://example.org/", "")));
        await reader.FollowAsync("images");
        await reader.DoAsync(reader.Pool.A, "qemu-img compare disk.qcow2 shop.vmdk");
    }

    [Fact(Explicit = true)]
    public async Task The_guide_for_libvirt_works_in_its_order()
    {
        await using var reader = await GuideReader.StartAsync(isLun: false);
        await reader.CreatePoolAsync();
        await reader.DoAsync(reader.Pool.A, "truncate -s 4M debian.iso; qemu-img create -f qcow2 web.qcow2 1G");
        reader.Before("spm guest import", $"{IdleGuest.Install} --name web --disk web.qcow2,bus=virtio >/dev/null 2>&1");
        // Without an operating system, the guest would never release the drive.
        reader.On("spm guest detach", (host, command) => reader.DoAsync(host, $"virsh destroy db; {command}; virsh start db"));
        await reader.FollowAsync("libvirt");
        Assert.Matches("(?s)db +running.*web +running", await reader.Pool.A.DoAsync("spm guest list --all"));
    }

    [Fact]
    public async Task The_guides_for_guests_and_for_VMware_work_in_their_order()
    {
        await using var reader = await GuideReader.StartAsync(isLun: true);
        await reader.CreatePoolAsync();
        await reader.CreateGuestAsync();
        await reader.TypeAsync("spm guest register db");
        await reader.FollowAsync("guests");
        Assert.DoesNotMatch("db2|shop", await reader.Pool.A.DoAsync("spm disk list; spm guest list --all; virsh list --all"));
        // A conversion needs a guest with an operating system, so this makes files like those that it leaves.
        reader.On("virt-v2v", (host, command) =>
        {
            // A bridge without a network would get all of the guest's cards.
            Assert.Matches("^(?!.*--bridge [^']).*--bridge '[^':]+:br0'", command);
            return reader.DoAsync(host,
                $"truncate -s 8M mail-sda; {IdleGuest.Install} --name mail --disk mail-sda,bus=virtio --print-xml >mail.xml");
        });
        await reader.FollowAsync("vmware");
        Assert.Matches("(?s)running.*mail-vda", await reader.Pool.A.DoAsync("spm guest info mail"));
    }

    [Fact(Explicit = true)]
    public async Task The_guide_for_plain_QEMU_works_in_its_order()
    {
        await using var reader = await GuideReader.StartAsync(isLun: true);
        await reader.CreatePoolAsync();
        await reader.TypeAsync("spm disk create db 10G");
        reader.On("qemu-system", (host, command) => reader.DoAsync(host, $"{command.Replace("-m 2048", "-m 32")} -pidfile /run/db.pid"));
        reader.Before("spm guest forget", "pid=$(cat /run/db.pid); kill $pid; while [ -e /proc/$pid ]; do sleep 0.02; done");
        await reader.FollowAsync("qemu");
        await reader.Pool.ActiveOnlyOnAsync(null);
    }

    [Fact(Explicit = true)]
    public async Task The_guide_for_local_storage_works_in_its_order()
    {
        await using var reader = await GuideReader.StartAsync(isLun: false);
        await reader.DoAsync(reader.Pool.A, """
            mkdir -p nas tree/sbin; cp /bin/true tree/sbin/init; tar -C tree -cJf rootfs.tar.xz .
            qemu-img create -f qcow2 nas/debian13.qcow2 2G; qemu-io nas/debian13.qcow2 -c 'write -P 1 0 8M'
            truncate -s 8G device; mkfs.btrfs -q device; mount -m -o loop device fast
            """);
        reader.On("spm domain create --kind btrfs", (host, command) => reader.DoAsync(host, command.Split(" --device")[0]));
        // The suite lab-thin has the kernel for this.
        reader.Skip("spm domain create --kind thin");
        await reader.FollowAsync("local");
        Assert.Contains("web10", await reader.DoAsync(reader.Pool.A, "spm volume list --domain ./fast"));
    }
}

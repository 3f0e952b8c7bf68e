using OvirtSpm.Contracts;
using OvirtSpm.Interop.Guest;
using OvirtSpm.Interop.Nbd;

namespace OvirtSpm.Interop.Live;

/// <summary>Needs a libvirt for tests, named by LIBVIRT_DEFAULT_URI, whose QEMU runs as this user.</summary>
[Trait("suite", "guests")]
public sealed class LiveLibvirtTests
{
    [Theory(Explicit = true)]
    [InlineData("block", "file")]
    [InlineData("file", "block")]
    public async Task Libvirt_follows_every_change_and_starts_the_guest_again_from_its_XML(string kind, string otherKind)
    {
        Assert.SkipWhen(Environment.GetEnvironmentVariable("LIBVIRT_DEFAULT_URI") is null, "LIBVIRT_DEFAULT_URI names no libvirt for tests");
        var starting = LivePool.StartAsync(otherKind, 1);
        await using var pool = await LivePool.StartAsync(kind, 1, "db");
        await using var other = await starting;
        var (name, boot, xml, guest) = ($"spm-test-{Guid.NewGuid():N}", pool.Cluster.Run.At("boot"), pool.Cluster.Run.At("xml"), pool.Guest);
        await File.WriteAllTextAsync(xml, $"""
            <domain type="qemu"><name>{name}</name><memory unit="MiB">32</memory><os><type arch="x86_64">hvm</type></os><devices>
              <disk type="file"><source file="{boot}"/><target dev="vdb"/><readonly/><boot order="1"/></disk>
              {(await pool.SpmAsync("volume activate db --print libvirt")).Replace("</disk>", "<boot order=\"2\"/></disk>")}
              <serial type="file"><source path="{guest.Serial}" append="on"/></serial></devices>
              <commandline xmlns="http://libvirt.org/schemas/domain/qemu/1.0"><arg value="-qmp"/><arg value="unix:{guest.Qmp},server=on,wait=off"/></commandline>
            </domain>
            """);
        await NbdTool.RunAsync("virsh", "define", xml);
        try
        {
            await StartAsync();
            await pool.Host.Client.WatchGuestAsync(new WatchGuestRequest(guest.Qmp, "vm"));
            // Only one of its disks names a bus.
            await pool.RefusedAsync(new GuestWork.Snapshot("a"), "out of order (vdb, vda)");
            await NbdTool.RunAsync("virsh", "destroy", name);
            await StartAsync();
            var to = pool.Cluster.Run.At("backups");
            await pool.SpmAsync($"volume backup db --to {to} --checkpoint c1");
            await RunAsync(new GuestWork.Snapshot("a"), new GuestWork.Snapshot("b"), new GuestWork.Snapshot("c"), new GuestWork.Snapshot("d"), new GuestWork.Merge("a"));
            await RunAsync(new GuestWork.Merge("d", Pull: true), new GuestWork.Resize(240 << 20), new GuestWork.Merge("c"));
            await pool.SpmAsync($"volume backup db --to {to} --checkpoint c2 --since c1");
            await NbdTool.RunAsync("virsh", "destroy", name);
            await pool.VerifyStoppedAsync();

            await pool.Host.Client.ActivateAsync("db", readOnly: false);
            await StartAsync();
            await RunAsync(new GuestWork.Merge("b"), new GuestWork.Move(other.Host.Url));
            await NbdTool.RunAsync("virsh", "destroy", name);
            await StartAsync();
            await NbdTool.RunAsync("virsh", "destroy", name);
            await other.Host.Client.DeactivateAsync("db");
            Assert.InRange(await other.WritesInAsync("db"), guest.Writes, guest.Writes + 1);
            await pool.SpmAsync($"volume restore {to}/c1 {to}/c2 --alias restored");
            Assert.InRange(await pool.WritesInAsync("restored"), 80, guest.Writes);
        }
        finally
        {
            await pool.Cluster.Children.RunAsync("virsh", [$"destroy {name}; undefine {name}"], Hang.Limit, default);
        }

        async Task StartAsync()
        {
            await File.WriteAllBytesAsync(boot, VerifyingGuest.BootDisk(guest.Writes, 1));
            await NbdTool.RunAsync("virsh", "start", name);
            await guest.WritesOnAsync();
        }

        async Task RunAsync(params GuestWork[] works)
        {
            foreach (var work in works)
            {
                await pool.RunAsync(work);
                await guest.WritesOnAsync();
            }
        }
    }
}

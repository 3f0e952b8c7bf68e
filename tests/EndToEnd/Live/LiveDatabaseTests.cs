using System.Text.RegularExpressions;
using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Demo;
using OvirtSpm.EndToEnd.Guest;
using OvirtSpm.Lab.Boot;
using OvirtSpm.Tools.Demo;

namespace OvirtSpm.EndToEnd.Live;

[Trait("suite", "guests")]
public sealed class LiveDatabaseTests
{
    [Fact(Explicit = true)]
    public async Task A_database_on_four_disks_recovers_from_each_snapshot()
    {
        DemoTools.Need("sqlite3", "mkfs.ext4");
        Assert.SkipWhen(LabKernel.Directory is null, "no kernel for a guest (SPM_LAB)");
        await using var pool = await LivePool.StartAsync("block", 1);
        string[] disks = ["a", "b", "c", "d"];
        var (empty, initramfs) = (pool.Cluster.Run.At("ext4"), pool.Cluster.Run.At("initramfs"));
        LabKernel.WriteGuest(initramfs, "database.sh", "virtio_blk", "9pnet_virtio", "9p", "crc32c_generic", "ext4");
        await pool.Cluster.Children.RunAsync("mkfs.ext4", [empty, "64M"], Hang.Limit, default);
        foreach (var disk in disks)
        {
            await pool.SpmAsync($"volume import {empty} --format raw --alias {disk}");
        }
        var guest = await BootAsync("");
        await pool.Host.Client.WatchGuestAsync(new WatchGuestRequest(pool.Guest.Qmp, "vm"));

        List<(string Name, int Before, int After)> taken = [];
        for (var round = 0; round < 5; round++)
        {
            var before = Committed() + 10;
            await LivePool.WaitAsync("the database commits", () => Committed() >= before);
            await pool.RunAsync(new GuestWork.Snapshot($"s{round}", "off") { Guest = "vm" });
            taken.Add(($"s{round}", before, Committed() + 1));
        }
        await guest.EndAsync(Hang.Limit);

        foreach (var (name, before, after) in taken)
        {
            foreach (var disk in disks)
            {
                await pool.Host.Client.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 0, "cow", disk + name, Parent: $"{disk}@{name}"));
            }
            await (await BootAsync(name)).WaitForExitAsync(default).WaitAsync(Hang.Limit);
            var said = BootSectorGuest.Said(pool.Guest.Serial);
            var found = Regex.Match(said, @"guest: found ok (\d+) \1 \1 \1\b");
            Assert.True(found.Success, said);
            Assert.InRange(int.Parse(found.Groups[1].Value), before, after);
        }

        int Committed() => File.Exists(pool.Guest.Serial) ? Regex.Count(BootSectorGuest.Said(pool.Guest.Serial), "guest: committed") : 0;

        async Task<ChildProcess> BootAsync(string suffix) => await pool.Cluster.Children.StartAsync("qemu", "qemu-system-x86_64",
        [
            "-m", "256", "-nodefaults", "-display", "none", "-no-reboot", "-serial", $"file:{pool.Guest.Serial}", "-qmp", $"unix:{pool.Guest.Qmp},server=on,wait=off",
            "-kernel", LabKernel.Image, "-initrd", initramfs, "-append", "console=ttyS0 quiet panic=-1", "-virtfs", "local,path=/,mount_tag=root,security_model=none,readonly=on,multidevs=remap",
            .. (await Task.WhenAll(disks.Select(disk => pool.Host.Client.ActivateAsync(disk + suffix, readOnly: false)))).SelectMany(active => active.Disk!.Qemu.Split(' ')),
        ]);
    }
}

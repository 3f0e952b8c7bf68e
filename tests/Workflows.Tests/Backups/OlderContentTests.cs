using OvirtSpm.Workflows.Backups;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.Tests.Backups;

/// <summary>A guest's backup does not pass older content off as a disk's present one.</summary>
public sealed class OlderContentTests
{
    [Fact]
    public async Task The_backup_of_a_snapshot_does_not_stand_for_its_disk()
    {
        await using var world = await BackupWorld.StartAsync();
        var merged = (await world.DisksAsync(await world.AddGuestAsync("vm", 0, 0)))[1].Top;
        var context = new TestCommand(world.Nodes).Context;
        await using var client = context.Connect(world.Nodes[0].Url);
        await new DiskRunner(context, client).RunAsync(new SnapshotDiskRequest("old") { Disk = "vm-1" });

        await world.BackUpAsync(world.Manual("mon", null, "vm-0", "vm-1@old"));

        var source = await GuestSource.FindAsync(context, world.Backups, "vm", null, null);
        Assert.Equal("vda", Assert.Single(source.Archive.Disks).Target);
        Assert.Empty(world.Catalog.Of(world.Catalog.DiskOf(merged)));
    }

    [Fact]
    public async Task The_earlier_backup_of_a_read_only_disk_is_named_and_its_loss_blocks_no_restore()
    {
        await using var world = await BackupWorld.StartAsync();
        var (guest, other) = (await world.AddGuestAsync("vm", 0), await world.AddGuestAsync("maps", 0));
        guest.OtherDevices = $"<disk><source image='{other.Disks["vda"]}'/><target dev='sr'/><readonly/></disk>";
        await world.BackUpAsync(world.Manual("jan", null, "maps-0"));

        await world.BackUpAsync(world.Manual("dec", "vm"));
        Assert.Contains(world.Notes, note => note.Contains("has it from checkpoint 'jan'"));

        await world.DeleteAsync(guest);
        await world.DeleteAsync(other);
        await world.RestoreAsync("vm", null);
        Assert.Contains(world.Notes, note => note.Contains("lacks any later changes"));

        Directory.Delete($"{world.Backups}/jan", recursive: true);
        await world.RestoreAsync("vm", "copy");
        Assert.Contains(world.Notes, note => note.Contains("the read-only disk sr cannot be restored"));
        var listed = await BackupInspection.InspectAsync(world.Catalog, world.Catalog.ArchiveFiles.Single(), readsData: true, default);
        Assert.Null(listed.Problem);
        Assert.Contains(listed.Warnings, warning => warning.Contains("the read-only disk sr cannot be restored"));
    }
}

namespace OvirtSpm.Workflows.Tests.Backups;

/// <summary>A disk exists twice after the loss of a domain: as the original, and as its restored backup.</summary>
public sealed class DoubleBackupTests
{
    [Fact]
    public async Task A_manual_backup_does_not_make_the_outdated_disk_the_newest_backup()
    {
        await using var world = await BackupWorld.StartAsync();
        var disk = new CreateVolumeRequest($"{Guid.NewGuid()}", $"{Guid.NewGuid()}", 1 << 20, "cow", "db");
        await Task.WhenAll(world.Nodes.Select(node => node.AskAsync(disk)));

        var outcome = await world.TryBackUpAsync(world.Manual("old", null, "db"), domain: 1);

        Assert.Contains("has the same id", Assert.Single(outcome.Failures).Message);
        Assert.Empty(world.Catalog.All);
    }

    [Fact]
    public async Task The_restore_of_a_guest_names_the_disk_that_has_survived()
    {
        await using var world = await BackupWorld.StartAsync();
        var guest = await world.AddGuestAsync("vm", 0, 1);
        await world.BackUpAsync(world.Nightly("mon"));
        guest.Disks.Remove("vdb");
        await world.DeleteAsync(guest);

        await world.RestoreAsync("vm", copy: null);

        Assert.Contains("'vm-1'", Assert.Single(world.Notes, note => note.Contains("still exists")));
    }
}

using OvirtSpm.DataPath.Disks;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.Workflows.Tests.Backups;

public sealed class GuestSourceTests
{
    [Theory]
    [InlineData("<readonly/>", "read")]
    [InlineData("", "write to")]
    public async Task A_restore_names_each_existing_disk_that_the_archive_gives_to_the_guest(string option, string access)
    {
        await using var world = await BackupWorld.StartAsync();
        await world.AddGuestAsync("vm", 0);
        await world.BackUpAsync(world.Nightly("mon"));
        var (command, other) = (new TestCommand(world.Nodes), Samples.Disk(7, "payroll"));
        var source = await GuestSource.FindAsync(command.Context, world.Backups, "vm", null, null);
        var disk = $"<disk><source image='{other.Image}' alias='scratch'/><target dev='vdb'/>{option}</disk>";

        source.Connect(DomainXml.Parse($"{source.Archive.Definition.Root}".Replace("</devices>", $"{disk}</devices>")), [], [other], false);

        Assert.Contains(command.Notes, note => note.Contains($"can {access} the pool's disk 'payroll'"));
    }
}

using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Definitions;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.Workflows.Tests.Backups;

public sealed class GuestSourceTests
{
    [Theory]
    [InlineData("<readonly/>", false, "can read the pool's disk")]
    [InlineData("", false, "can write to the pool's disk")]
    [InlineData("<readonly/>", true, "belongs to guest 'payroll'")]
    [InlineData("", true, "belongs to guest 'payroll'")]
    public async Task A_disk_without_a_backup_is_named_and_kept_unless_another_guest_has_it(string option, bool isTaken, string warning)
    {
        await using var world = await BackupWorld.StartAsync();
        await world.AddGuestAsync("vm", 0);
        await world.BackUpAsync(world.Nightly("mon"));
        var (command, other) = (new TestCommand(world.Nodes), await world.AddGuestAsync("payroll", 0));
        world.Guests.RemoveAll(guest => guest == other && !isTaken);
        var source = await GuestSource.FindAsync(command.Context, world.Backups, "vm", null, null);
        var disk = $"<disk><source image='{other.Disks["vda"]}' alias='scratch'/><target dev='vdb'/>{option}</disk>";
        var definition = DomainXml.Parse($"{source.Archive.Definition.Root}".Replace("</devices>", $"{disk}</devices>"));
        var domains = (await RestoreTarget.OthersAsync(command.Context, null)).Select(answer => answer.Value!).ToList();

        var connected = GuestArchive.Read(await source.ConnectAsync(definition, [], domains, isCopy: false)).Definition;

        Assert.Contains(command.Notes, note => note.Contains("vdb (scratch)") && note.Contains(warning));
        Assert.Equal(isTaken ? ["vda"] : ["vda", "vdb"], connected.Disks.Select(one => one.Target));
    }
}

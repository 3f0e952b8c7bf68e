using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Store;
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
        var restored = await world.AddGuestAsync("vm", 0);
        await world.BackUpAsync(world.Nightly("mon"));
        var (command, other) = (new TestCommand(world.Nodes), await world.AddGuestAsync("payroll", 0));
        // An outdated definition still has the disk.
        restored.Disks["vdb"] = other.Disks["vda"];
        world.Guests.RemoveAll(guest => guest == other && !isTaken);
        var source = await GuestSource.FindAsync(command.Context, world.Backups, "vm", null, null);
        var disk = $"<disk><source image='{other.Disks["vda"]}' alias='scratch'/><target dev='vdb'/>{option}</disk>";
        var definition = DomainXml.Parse($"{source.Archive.Definition.Root}".Replace("</devices>", $"{disk}</devices>"));
        var domains = (await RestoreTarget.OthersAsync(command.Context, null)).Select(answer => answer.Value!).ToList();

        var connected = GuestArchive.Read(await source.ConnectAsync(definition, [], domains, isCopy: false)).Definition;

        var said = Assert.Single(command.Notes, note => note.Contains("vdb (scratch)"));
        Assert.Contains(warning, said);
        Assert.Contains($"the pool's disk '{(await world.TopsAsync())[other.Disks["vda"]].Top.Alias}'", said);
        Assert.Equal(isTaken ? ["vda"] : ["vda", "vdb"], connected.Disks.Select(one => one.Target));
    }

    [Fact]
    public async Task A_merged_snapshot_is_left_out_although_its_volume_exists()
    {
        await using var world = await BackupWorld.StartAsync();
        var top = (await world.DisksAsync(await world.AddGuestAsync("payroll", 0)))[0].Top;
        world.Guests.Clear();

        Assert.Contains("without it", await WhyLeftOutAsync(world, $"<source image='{top.Volume}' alias='db@monday'/><readonly/>"));
    }

    [Fact]
    public async Task The_UUID_of_a_snapshot_does_not_lead_to_its_disk()
    {
        await using var world = await BackupWorld.StartAsync();
        var other = await world.AddGuestAsync("payroll", 0);
        var (node, snapshot) = (await world.TopsAsync())[other.Disks["vda"]];
        await node.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 0, "cow", "top", Parent: snapshot.Volume));

        Assert.Contains("is a snapshot", await WhyLeftOutAsync(world, $"<source image='{snapshot.Volume}'/>"));
    }

    [Fact]
    public async Task A_writable_disk_is_left_out_while_a_host_cannot_be_asked()
    {
        await using var world = await BackupWorld.StartAsync();
        var other = await world.AddGuestAsync("payroll", 0);
        world.Guests.Clear();
        world.Nodes[0].OtherHosts.Add(new(2, "host2", "dead", 1, world.Nodes[1].Url, "hsm", 0, "none", null, 0, Maintenance: false));

        Assert.Contains("a guest on host2", await WhyLeftOutAsync(world, $"<source image='{other.Disks["vda"]}'/>"));
    }

    static async Task<string> WhyLeftOutAsync(BackupWorld world, string disk)
    {
        var command = new TestCommand(world.Nodes);
        var domains = (await RestoreTarget.OthersAsync(command.Context, null)).Select(answer => answer.Value!).ToList();
        var guest = DomainXml.Parse($"<domain><name>vm</name><uuid>{Guid.Empty}</uuid><devices><disk>{disk}</disk></devices></domain>");

        Assert.False(await new UnsavedDisks(command.Context, domains, guest, isCopy: false).KeepAsync(guest.Disks[0]));
        return Assert.Single(command.Notes);
    }
}

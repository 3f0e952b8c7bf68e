using OvirtSpm.Workflows.Disks;
using OvirtSpm.Workflows.Tests.Backups;

namespace OvirtSpm.Workflows.Tests.Disks;

public sealed class SnapshotReaderTests
{
    [Theory]
    [InlineData("monday")]
    [InlineData("sunday")]
    public async Task A_snapshot_is_not_deleted_while_a_stopped_guest_is_defined_with_it_or_the_next(string name)
    {
        await using var world = await BackupWorld.StartAsync();
        var guest = await world.AddGuestAsync("vm", 0);
        var (node, top) = (await world.TopsAsync())[guest.Disks["vda"]];
        var context = new TestCommand(world.Nodes).Context;
        await using var client = context.Connect(node.Url);
        var runner = new DiskRunner(context, client);
        await runner.RunAsync(new SnapshotDiskRequest("sunday") { Disk = top.Alias! });
        top = (await world.TopsAsync())[guest.Disks["vda"]].Top;
        await runner.RunAsync(new SnapshotDiskRequest("monday") { Disk = top.Alias! });
        guest.Snapshots.Add(top.Volume);

        var refusal = await Assert.ThrowsAsync<Refusal>(() => runner.RunAsync(new DeleteSnapshotRequest(name) { Disk = top.Alias! }));

        Assert.Contains($"spm guest detach vm {top.Volume}", refusal.Message);
    }
}

using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.Tests.Disks;

/// <summary>Disks whose content is a few numbered cells; see <see cref="CellImages"/>.</summary>
static class TestDisks
{
    /// <summary>What a disk of <see cref="AddDiskAsync"/> reads as.</summary>
    public static readonly byte[] Content = [1, 2, 0];

    /// <summary>Creates a disk with the snapshot <c>monday</c>, and one cell in each of the two layers.</summary>
    public static async Task AddDiskAsync(this TestNode node, string name)
    {
        var first = await node.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 8 << 20, "cow", name));
        await node.WriteAsync(first, cell: 0);
        await node.WriteAsync(await node.AskAsync(new VolumeChange.CreateSnapshot("monday") { Volume = first.Volume }), cell: 1);
    }

    /// <summary>Asserts the disk's content and snapshots.</summary>
    public static async Task AssertDiskAsync(this TestNode node, string name, params string[] snapshots)
    {
        var disk = await DiskCatalog.SummaryAsync(node, name);
        Assert.Equal("ready", disk.Top.State);
        Assert.Equal(snapshots, disk.Snapshots.Select(DiskSummary.SnapshotName));
        var chain = node.Term.Work.Chain(node.Term.Term.Volumes.Find(Guid.Parse(disk.Top.Volume))!);
        Assert.Equal(Content, (await node.Term.Cells.ReadAsync([.. chain.Select(node.Term.Work.Layer)]))[..Content.Length]);
    }

    public static async Task AssertVolumesAsync(this TestNode node, params string[] aliases) =>
        Assert.Equal(aliases.Order(), (await node.VolumesAsync()).Select(volume => volume.Alias).Order());

    static Task WriteAsync(this TestNode node, VolumeReply volume, int cell) =>
        node.Term.Cells.WriteAsync(node.Term.Work.Layer(node.Term.Term.Volumes.Find(Guid.Parse(volume.Volume))!), cell, Content[cell]);
}

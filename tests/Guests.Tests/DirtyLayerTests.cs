namespace OvirtSpm.Guests.Tests;

/// <summary>A snapshot was taken of an image with lazy refcounts whose QEMU had crashed.</summary>
public sealed class DirtyLayerTests
{
    [Fact]
    public void A_live_merge_does_not_write_to_a_dirty_layer()
    {
        using var world = GuestWorld.Started();
        world.Await(world.Source.CallAsync(node => node.ActivateAsync("db", readOnly: false)));
        var qemu = world.Source.StartQemu("running");
        void Run(GuestWork work)
        {
            world.Await(world.Source.CallAsync(node => node.GuestTasks!.BeginAsync(work with { Disks = ["db"] })));
            world.Settle();
        }
        Run(new GuestWork.Snapshot("s1", Quiesce: "off"));
        qemu.Images.Dirty.Add(qemu.Images.Chain[1]);

        Run(new GuestWork.Merge("s1"));

        var tasks = world.Await(world.Source.CallAsync(node => Task.FromResult(node.GuestTasks!.List())));
        Assert.Contains("while the guest is off", $"{tasks[^1].Error}");
        Assert.Equal(2, world.AssertDiskIsIntact().Count);
    }
}

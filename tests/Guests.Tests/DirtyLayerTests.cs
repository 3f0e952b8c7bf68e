namespace OvirtSpm.Guests.Tests;

/// <summary>A guest runs on an image whose previous QEMU has crashed.</summary>
public sealed class DirtyLayerTests : IDisposable
{
    readonly GuestWorld world = GuestWorld.Started();
    readonly ScriptedQemu qemu;

    public DirtyLayerTests()
    {
        world.Await(world.Source.CallAsync(node => node.ActivateAsync("db", readOnly: false)));
        qemu = world.Source.StartQemu("running");
    }

    public void Dispose() => world.Dispose();

    [Fact]
    public void A_live_merge_does_not_write_to_a_dirty_layer()
    {
        Run(new GuestWork.Snapshot("s1", Quiesce: "off"));
        qemu.Images.Dirty.Add(qemu.Images.Chain[1]);

        Run(new GuestWork.Merge("s1"));

        var tasks = world.Await(world.Source.CallAsync(node => Task.FromResult(node.GuestTasks!.List())));
        Assert.Contains("while the guest is off", $"{tasks[^1].Error}");
        Assert.Equal(2, world.AssertDiskIsIntact().Count);
    }

    [Fact]
    public void A_live_resize_removes_the_unusable_bitmap_of_another_program()
    {
        qemu.Images.InconsistentBitmaps.Add("foreign");

        Run(new GuestWork.Resize(2L << 30));

        Assert.Equal(2L << 30, qemu.Images.SizeBytes);
    }

    [Fact]
    public void A_live_resize_ends_only_when_the_header_has_the_new_size()
    {
        qemu.FailingHeaderWrites = 3;

        Run(new GuestWork.Resize(2L << 30));

        Assert.Equal(2L << 30, qemu.HeaderSizeBytes);
    }

    [Fact]
    public void An_increment_is_added_to_a_size_that_the_node_has_not_polled_yet()
    {
        var recorded = qemu.Images.SizeBytes;
        qemu.Images.SizeBytes += 512 << 20;

        Run(new GuestWork.Resize(recorded + (1L << 30), FromBytes: recorded));

        Assert.Equal(recorded + (1536L << 20), qemu.HeaderSizeBytes);
    }

    void Run(GuestWork work)
    {
        world.Await(world.Source.CallAsync(node => node.GuestTasks!.BeginAsync(work with { Disks = ["db"] })));
        world.Settle();
    }
}

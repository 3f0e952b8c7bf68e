using OvirtSpm.Contracts;
using OvirtSpm.DataPath;
using OvirtSpm.DataPath.Nbd;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Linux.Maps;
using OvirtSpm.Storage.Block.Activation.Mapped;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.Tests.Doubles.Activation;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Block.Tests.Activation;

/// <summary>R51: a read-only layer returns its unused extents while a guest has it open.</summary>
public class LayerReductionTests
{
    const long Extent = 128L << 20;

    readonly FakeDeviceMapper kernel = new();
    TestTerm term = null!;
    TestHost host = null!;
    Guid layer, top;

    public static TheoryData<string> DataPaths => ["nbd", "dm", "tail"];

    ILiveVolume Export => host.Activator.Find(layer)!.Export;

    long AllocatedBytes => term.Term.Volumes.Find(layer)!.AllocatedBytes;

    [Theory, MemberData(nameof(DataPaths))]
    public async Task R51_the_reader_stops_mapping_the_extents_before_they_are_freed(string path)
    {
        await StartAsync(path);
        var shorten = term.Shorten;
        term.Shorten = async (id, limit) =>
        {
            await shorten(id, limit);
            Assert.Equal(4 * Extent, AllocatedBytes);
            AssertMapsOneExtent();
        };

        await ReduceAsync();

        Assert.Equal(Extent, AllocatedBytes);
        AssertMapsOneExtent();
    }

    [Theory, MemberData(nameof(DataPaths))]
    public async Task R51_a_table_that_missed_the_reduction_is_shortened_before_it_becomes_writable(string path)
    {
        await StartAsync(path);
        term.Shorten = (_, _) => Task.CompletedTask;
        await ReduceAsync();

        await host.Activator.Modes.SetAccessAsync(layer, readOnly: false, alone: true);

        Assert.Equal(Extent, Export.Table.AllocatedBytes);
        Assert.Equal(Extent, Export.AllocatedBytes);
    }

    [Theory, InlineData("dm"), InlineData("tail")]
    public async Task R51_a_restarted_node_shortens_an_open_map_that_missed_the_reduction(string path)
    {
        await StartAsync(path);
        term.Shorten = (_, _) => Task.CompletedTask;
        await ReduceAsync();

        term.Lun.UnlockAll();
        host = await JoinAsync(path);
        await host.Activator.Restorer.RestoreAsync();

        AssertMapsOneExtent();
    }

    [Fact]
    public async Task R51_a_merge_that_writes_beyond_the_reduced_end_waits_for_an_extend()
    {
        await StartAsync("nbd");
        await ReduceAsync();
        await host.Activator.Modes.SetAccessAsync(layer, readOnly: false, alone: true);
        host.Spm = (_, request) => term.Extension.ExtendAsync(request).GetAwaiter().GetResult();
        host.AskForHeld = (volume, wanted, stop) => host.Growth.ForHeldWrites(volume, _ => { }).AskAsync(wanted, stop);

        Assert.Equal(NbdError.None, await ((VolumeExport)Export).WriteAsync(Extent, new byte[512], fua: false, default));

        Assert.True(AllocatedBytes > Extent);
    }

    [Theory, MemberData(nameof(DataPaths))]
    public async Task R51_a_delayed_request_shortens_neither_a_writable_table_nor_an_image(string path)
    {
        await StartAsync(path);
        Assert.False(await host.Activator.Shortening.ShortenAsync(new VolumeLimit(layer, Bytes: 65536)));
        await host.Activator.Modes.SetAccessAsync(layer, readOnly: false, alone: true);
        Assert.False(await host.Activator.Shortening.ShortenAsync(new VolumeLimit(layer, Extent)));
        Assert.Equal(4 * Extent, Export.Table.AllocatedBytes);
    }

    [Theory]
    [InlineData(ActivationMode.ReadOnly, "host 77 has no node")]
    [InlineData(ActivationMode.ReadWrite, "host id 77 may be writing")]
    [InlineData(ActivationMode.Working, "host id 77 may be writing")]
    public async Task R51_a_layer_keeps_its_size_while_a_host_has_not_confirmed(ActivationMode mode, string reason)
    {
        await StartAsync("nbd");
        await term.MapsOf(77).SetAsync(term.Term.Volumes.Find(layer)!.Tags.Slot!.Value, mode, 1);

        Assert.Contains(reason, (await Assert.ThrowsAsync<Refusal>(ReduceAsync)).Message, StringComparison.Ordinal);

        Assert.Equal(4 * Extent, AllocatedBytes);
    }

    [Fact]
    public async Task R51_a_layer_keeps_its_size_once_a_live_merge_may_make_it_writable()
    {
        await StartAsync("nbd");
        await term.Work.WriteSlotAsync(term.Work.Find(top)!, new LiveMark(LiveKind.Commit, 2, 1).On);

        Assert.Equal("OPERATION_OPEN", (await Assert.ThrowsAsync<Refusal>(ReduceAsync)).Reason);

        Assert.Equal(4 * Extent, AllocatedBytes);
    }

    [Theory, InlineData("snapshot"), InlineData("overlay"), InlineData("template")]
    public async Task R51_a_stopped_disk_that_becomes_read_only_returns_its_headroom(string how)
    {
        await CreateWithHeadroomAsync();

        await (how switch
        {
            "snapshot" => term.Live.TakeSnapshotAsync(new VolumeChange.CreateSnapshot("monday") { Volume = $"{layer}" }),
            "overlay" => term.Creation.CreateAsync(TestTerm.Request(Guid.NewGuid(), bytes: 0) with { Parent = $"{layer}" }),
            _ => term.Images.ChangeAsync(new VolumeChange.MakeTemplate { Volume = $"{layer}" }, null, default),
        });

        Assert.Equal(Extent, AllocatedBytes);
    }

    /// <remarks>A file whose image has freed its last clusters is too long in the same way as this snapshot.</remarks>
    [Fact]
    public async Task R51_a_moved_snapshot_arrives_without_the_space_beyond_its_image()
    {
        await CreateWithHeadroomAsync();
        top = Guid.NewGuid();
        await term.Creation.CreateAsync(TestTerm.Request(top, bytes: 0) with { Parent = $"{layer}" });
        await ExtendAsync();
        var target = await TestDomain.LeadAsync(await TestDomain.LunAsync(MovePools.There, Extent));
        var topBytes = term.Work.Find(top)!.AllocatedBytes;

        await new VolumeMove(term.Leaving, target.Arriving).RunAsync($"{top}", new Progress<double>(), default);

        Assert.Equal((Extent, topBytes), (target.Work.Find(layer)!.AllocatedBytes, target.Work.Find(top)!.AllocatedBytes));
    }

    async Task CreateWithHeadroomAsync()
    {
        term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        layer = await term.CreateAsync();
        await ExtendAsync();
    }

    /// <summary>A snapshot as version 1.1.0 left it, with three unused extents, which a guest on host 2 is reading.</summary>
    async Task StartAsync(string path)
    {
        await CreateWithHeadroomAsync();
        top = Guid.NewGuid();
        await term.Creation.CreateAsync(TestTerm.Request(top, bytes: 0) with { Parent = $"{layer}" });
        await ExtendAsync();
        host = await JoinAsync(path);
        await host.Activator.ActivateAsync($"{layer}", readOnly: true);
        foreach (var map in kernel.List().Select(kernel.Find))
        {
            kernel.Set(map! with { OpenCount = 1 });
        }
        term.Shorten = async (id, limit) =>
        {
            if (id != 2 || !await host.Activator.Shortening.ShortenAsync(limit))
            {
                throw Refusal.Conflict($"host {id} has no node.");
            }
        };
    }

    Task<TestHost> JoinAsync(string path) => TestHost.JoinAsync(term.Lun, 2, path == "nbd" ? null : kernel, holds: path == "tail");

    Task<ExtendVolumeReply> ExtendAsync() =>
        term.Extension.ExtendAsync(new ExtendVolumeRequest(4 * Extent, null, null, null) { Volume = $"{layer}" });

    Task<VolumeInfo> ReduceAsync() => term.Images.ChangeAsync(new VolumeChange.Reduce { Volume = $"{layer}" }, null, default);

    void AssertMapsOneExtent()
    {
        Assert.Equal(Extent, Export.Table.AllocatedBytes);
        Assert.All(kernel.List(), uuid => Assert.Equal(Extent / 512, kernel.Find(uuid)!.Live.Sum(target => target.LengthSectors)));
    }
}

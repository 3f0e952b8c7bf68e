using OvirtSpm.Block.Tests.Spm;
using OvirtSpm.Contracts;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Node.Offline;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Offline;

/// <summary>Which layers 'export --read-only' reads from storage that was copied during an operation.</summary>
public sealed class RescueChainTests
{
    [Theory]
    [InlineData(LiveKind.Commit, false, "top base")]
    [InlineData(LiveKind.Commit, true, "base")]
    [InlineData(LiveKind.Overlay, false, "top base")]
    [InlineData(LiveKind.Pull, true, "top base")]
    [InlineData(LiveKind.Resize, false, "top base")]
    [InlineData(LiveKind.Departure, true, "top base")]
    [InlineData(LiveKind.Arrival, true, "top base")]
    public async Task A_marked_disk_is_read_from_the_layer_that_its_guest_wrote_to(LiveKind kind, bool isDecided, string layers)
    {
        var term = await WithSnapshotAsync();
        await term.Work.WriteSlotAsync(term.Work.Find("db"), new LiveMark(kind, 1, 5).On);
        if (kind == LiveKind.Commit)
        {
            await term.Work.MarkPartAsync(term.Work.Find("db@monday"), term.Work.Find("db").Uuid);
        }
        var rescue = Rescue(term, isDecided);

        var chain = await rescue.ReadAsync(term.Work.Find("db"));

        Assert.Equal(layers, string.Join(' ', chain.Select(layer => layer.Slot!.HasParent ? "top" : "base")));
        Assert.NotNull(rescue.Warning);
    }

    [Theory]
    [InlineData(LiveKind.Arrival)]
    [InlineData(LiveKind.Spare)]
    [InlineData(LiveKind.Unknown)]
    public async Task A_volume_that_may_not_hold_the_disk_is_refused(LiveKind kind)
    {
        var term = await WithSnapshotAsync();
        var top = await term.Work.WriteSlotAsync(term.Work.Find("db"), new LiveMark(kind, 1, 5).On);

        await Assert.ThrowsAsync<Refusal>(() => Rescue(term, isDecided: false).ReadAsync(top));
    }

    [Fact]
    public async Task The_target_of_an_offline_merge_is_read_only_through_its_child()
    {
        var term = await WithSnapshotAsync();
        await term.Work.WriteSlotAsync(term.Work.Find("db@monday"), slot => slot with { Legality = VolumeLegality.Illegal });

        Assert.Equal(2, (await Rescue(term, isDecided: false).ReadAsync(term.Work.Find("db"))).Count);
        await Assert.ThrowsAsync<Refusal>(() => Rescue(term, isDecided: false).ReadAsync(term.Work.Find("db@monday")));
    }

    [Fact]
    public async Task A_raw_base_is_read_as_far_as_its_guest_saw_it()
    {
        var term = await WithSnapshotAsync();
        await term.Work.WriteSlotAsync(term.Work.Find("db@monday"), slot => slot with { CapacityBytes = 100 << 20 });
        var rescue = Rescue(term, isDecided: false);

        Assert.Equal(128 << 20, (await rescue.ReadAsync(term.Work.Find("db")))[1].Slot!.CapacityBytes);
        Assert.Null(rescue.Warning);
    }

    static RescueChain Rescue(TestTerm term, bool isDecided) =>
        new(term.Work.Volumes, _ => Task.FromResult(isDecided), term.Work.RawCapacityAsync, _ => Task.FromResult<string?>(null));

    static async Task<TestTerm> WithSnapshotAsync()
    {
        var (pool, term, _) = await TestPool.LeadAsync();
        await pool.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 128 << 20, "raw", "db"));
        await pool.AskAsync(new VolumeChange.CreateSnapshot("monday") { Volume = "db" });
        return term;
    }
}

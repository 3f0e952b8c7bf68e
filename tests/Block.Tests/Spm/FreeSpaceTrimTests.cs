using OvirtSpm.Contracts;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Storage.Block.Offline;
using OvirtSpm.Storage.Block.Spm;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Spm;

public sealed class FreeSpaceTrimTests
{
    const long Extent = 128 << 20;

    [Fact]
    public async Task Each_free_extent_is_discarded_once_and_no_other()
    {
        var host = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        var hole = await host.CreateAsync("raw", 2 * Extent);
        await host.CreateAsync("raw", 3 * Extent);
        await host.Removal.DeleteAsync($"{hole}");
        var before = host.Term.Volumes.Group;

        for (TrimRequest? next = new(); next is not null;)
        {
            var batch = await host.Trim.TrimAsync(next);
            Assert.InRange(batch.Bytes, 0, before.FreeExtents * Extent / 4);
            next = batch.Next;
        }
        var discarded = Extents(host.Discarded);
        Assert.Equal((before.FreeExtents, before.FreeExtents), (discarded.Count, discarded.Distinct().Count()));
        Assert.Empty(discarded.Intersect(Extents(before.LogicalVolumes.SelectMany(lv => VolumeExtension.Segments(before, lv)))));
        Assert.Equal(before.FreeExtents, host.Term.Volumes.Group.FreeExtents);
        Assert.Empty(host.Term.Journal.Open);
        await host.EndAsync();
    }

    [Fact]
    public async Task R13_a_successor_frees_the_extents_only_after_the_discard_has_returned_and_does_not_zero_them()
    {
        var (lun, leads) = (await TestDomain.LunAsync(), true);
        var host = await TestDomain.LeadAsync(lun, holds: () => leads);
        var free = host.Term.Volumes.Group.FreeExtents;
        TestTerm next = null!;
        host.Discarding = async () =>
        {
            leads = false;
            next = await TestDomain.LeadAsync(lun.OpenAgain(), 3, host: 2);
            await next.Recovery.TryAllAsync(CancellationToken.None);
            var temporary = Assert.Single(next.Term.Volumes.View().Volumes);
            Assert.Equal(SlotUse.Working, Assert.Single((await next.Maps.ReadAllAsync()).UsersOf(temporary.Tags.Slot!.Value)).Use);
            throw new IOException("the storage is away");
        };
        await Assert.ThrowsAsync<IOException>(() => host.Trim.TrimAsync(new TrimRequest()));

        await next.Recovery.TryAllAsync(CancellationToken.None);
        Assert.Equal(free, next.Term.Volumes.Group.FreeExtents);
        Assert.Empty(next.Zeroed);
        await next.EndAsync();
    }

    [Fact]
    public async Task The_last_free_extents_are_left_to_guests()
    {
        var host = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        await host.CreateAsync("raw", (host.Term.Volumes.Group.FreeExtents - 3) * Extent);
        Assert.Equal(RefusalCode.NoSpace, (await Assert.ThrowsAsync<Refusal>(() => host.Trim.TrimAsync(new TrimRequest()))).Code);
        Assert.Empty(host.Discarded);
        await host.EndAsync();
    }

    static List<long> Extents(IEnumerable<SegmentReply> segments) =>
        [.. segments.SelectMany(one => Enumerable.Range(0, (int)(one.LengthBytes / Extent)).Select(i => one.PvOffsetBytes + i * Extent))];
}

using OvirtSpm.Contracts;
using OvirtSpm.Storage.Block.Spm;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Spm.Images;

/// <summary>A raw disk that was enlarged after its first snapshot.</summary>
public sealed class RawParentTests
{
    const long Extent = 128 << 20;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Its_snapshots_are_deleted_and_the_new_extent_is_zeroed_whether_or_not_it_was_extended_before(bool isExtended)
    {
        var (pool, term, imager) = await TestPool.LeadAsync();
        await pool.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, Extent, "raw", "db", NoZero: true));
        await pool.AskAsync(new VolumeChange.CreateSnapshot("first") { Volume = "db" });
        await pool.AskAsync(new VolumeChange.Resize(200 << 20) { Volume = "db" });
        await pool.AskAsync(new VolumeChange.CreateSnapshot("second") { Volume = "db" });
        Task ExtendAsync(long bytes) => pool.AskAsync(new ExtendVolumeRequest(bytes, null, null, null) { Volume = "db@first" });
        Assert.Equal(RefusalCode.Conflict, (await Assert.ThrowsAsync<Refusal>(() => ExtendAsync(3 * Extent))).Code);
        if (isExtended)
        {
            await ExtendAsync(200 << 20);
        }

        await pool.AskAsync(new VolumeChange.DeleteSnapshot("first") { Volume = "db" });
        await pool.AskAsync(new VolumeChange.DeleteSnapshot("second") { Volume = "db" });

        var disk = Assert.Single(term.Work.Volumes);
        Assert.Equal(2 * Extent, disk.Slot!.CapacityBytes);
        Assert.Equal(VolumeExtension.SkipBytes(term.Work.Layer(disk).Segments, Extent), imager.Zeroed);
    }
}

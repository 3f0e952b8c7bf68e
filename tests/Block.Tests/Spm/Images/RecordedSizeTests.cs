using OvirtSpm.Contracts;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Spm.Images;

/// <summary>R53: the slot has a size that the image's header lacks.</summary>
public sealed class RecordedSizeTests
{
    [Fact]
    public async Task A_resize_to_the_recorded_size_corrects_only_the_header()
    {
        var (pool, term, _) = await TestPool.LeadAsync();
        await pool.AskAsync(new CreateVolumeRequest($"{Guid.AllBitsSet}", null, 16 << 20, "cow", "db"));
        var disk = await term.Work.WriteSlotAsync(term.Work.Find("db"), slot => slot with { CapacityBytes = 32 << 20 });

        await pool.AskAsync(new VolumeChange.Resize(32 << 20) { Volume = "db" });

        Assert.Equal(32 << 20, await term.Cells.SizeAsync(term.Work.Layer(disk)));
        Assert.Equal(disk.Slot!.Generation, term.Work.Find("db").Slot!.Generation);
    }
}

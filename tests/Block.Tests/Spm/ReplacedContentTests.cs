using OvirtSpm.Contracts;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Block.Tests.Spm;

public sealed class ReplacedContentTests
{
    [Fact]
    public async Task R52_a_snapshot_of_the_content_that_a_restore_has_replaced_leaves_the_id_with_the_restored_disk()
    {
        var (pool, term, _) = await TestPool.LeadAsync();
        var former = await pool.AskAsync(NewVolume("db"));
        var restored = await new DiskReplacement(term.Work)
            .RunAsync(NewVolume(null) with { Replaces = former.Volume }, request => term.Creation.CreateAsync(request));

        var kept = await pool.AskAsync(new VolumeChange.CreateSnapshot("kept", null) { Volume = former.Volume });

        var disks = DiskMap.Of(term.Term.Volumes.View().Volumes);
        Assert.Equal(restored.Uuid, disks.FindDisk(Guid.Parse(former.Image))?.Uuid);
        Assert.Equal(restored.Uuid, disks.FindAddress(Guid.Parse(former.Image))?.Uuid);
        Assert.NotEqual(Guid.Parse(former.Image), disks.IdOf(disks.FindVolume(Guid.Parse(kept.Volume))!));
        await term.EndAsync();
    }

    static CreateVolumeRequest NewVolume(string? alias) => new($"{Guid.NewGuid()}", Image: null, 1 << 20, "cow", alias);
}

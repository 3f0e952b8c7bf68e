using OvirtSpm.Contracts;
using OvirtSpm.LvmMetadata.Store;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Spm.Terms;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.VolumeOps.Terms;

namespace OvirtSpm.Block.Tests.Spm.Recovery;

/// <summary>R57: each place that writes metadata from memory, or restores it, first distinguishes a revert from late writes.</summary>
public sealed class RevertedLunTests
{
    const long Extent = 128L << 20;

    [Fact]
    public async Task R57_a_commit_after_a_revert_writes_no_header_and_nothing_is_written_afterwards()
    {
        var (term, snapshot, deleted, kept) = await DeleteAfterSnapshotAsync();
        term.Lun.RevertTo(snapshot);

        await Assert.ThrowsAsync<Refusal>(() => term.Extension.ExtendAsync(Extend(kept, 3)));

        Assert.True(term.Domain.Halt.IsRaised);
        Assert.Contains(await TestDomain.VolumesAsync(term.Lun), volume => volume.Volume == $"{deleted}");
        await Assert.ThrowsAsync<IOException>(() => term.Domain.Ids.WriteAsync(0, new byte[512]).AsTask());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task R57_a_takeover_after_a_revert_writes_nothing(bool losesWholeTerm)
    {
        var (term, snapshot, _, _) = await DeleteAfterSnapshotAsync();
        await term.EndAsync();
        var other = term.Lun.OpenAgain();
        var successor = await PoolDomain.OpenAsync(other);
        term.Lun.RevertTo(losesWholeTerm ? await TestDomain.LunAsync() : snapshot);

        var start = await SpmTerm.BeginAsync(successor, TestDomain.Fence(3), TimeProvider.System, "test", new());

        Assert.Contains("reverted", Assert.IsType<TermStart.Failed>(start).Why);
        Assert.Equal(0, other.Writes);
    }

    [Fact]
    public async Task R57_a_follower_that_has_only_polled_the_metadata_notices_a_revert()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        var (follower, snapshot) = (await PoolDomain.OpenAsync(term.Lun.OpenAgain()), term.Lun.Copy());
        await term.CreateAsync();
        await follower.DetectMoveAsync();
        await term.EndAsync();
        Assert.False(follower.Halt.IsRaised);

        term.Lun.RevertTo(snapshot);
        await follower.DetectMoveAsync();

        Assert.True(follower.Halt.IsRaised);
    }

    [Fact]
    public async Task R57_two_late_headers_are_repaired_and_stop_no_host()
    {
        var (term, snapshot, deleted, kept) = await DeleteAfterSnapshotAsync();
        var follower = await PoolDomain.OpenAsync(term.Lun.OpenAgain());
        foreach (var copy in (await MetadataReader.ReadAsync([snapshot.Metadata])).Copies)
        {
            term.Lun.Poke(copy.AreaOffsetBytes, snapshot.Peek(copy.AreaOffsetBytes, 512));
        }

        await follower.DetectMoveAsync();
        await term.Extension.ExtendAsync(Extend(kept, 3));

        Assert.False(follower.Halt.IsRaised || term.Domain.Halt.IsRaised);
        Assert.DoesNotContain(await TestDomain.VolumesAsync(term.Lun), volume => volume.Volume == $"{deleted}");
        await term.EndAsync();
    }

    static ExtendVolumeRequest Extend(Guid volume, int extents) => new(extents * Extent, null, null, null) { Volume = $"{volume}" };

    static async Task<(TestTerm Term, MemoryLun Snapshot, Guid Deleted, Guid Kept)> DeleteAfterSnapshotAsync()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        var (deleted, kept) = (await term.CreateAsync(), await term.CreateAsync());
        var snapshot = term.Lun.Copy();
        await term.Removal.DeleteAsync($"{deleted}");
        return (term, snapshot, deleted, kept);
    }
}

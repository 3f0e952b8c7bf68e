using OvirtSpm.LvmMetadata.Edit;
using OvirtSpm.LvmMetadata.Model;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Domain;

/// <summary>R23: what a node that runs thinks of another program's changes to the special volumes.</summary>
public sealed class MovedVolumesTests
{
    /// lvextend gives it extents from elsewhere; what is written goes to the old ones.
    [Fact]
    public async Task A_special_volume_that_grew_has_not_moved()
    {
        var domain = await PoolDomain.OpenAsync(await TestDomain.LunAsync());
        var draft = new VolumeGroupDraft(domain.Group);
        Assert.IsType<EditOutcome.Done>(draft.Extend("leases", domain.Group.Find("leases")!.ExtentCount + 2));
        var grown = Build(draft);
        Assert.Equal(2, grown.Find("leases")!.Segments.Length);
        Assert.Null(domain.MovedSince(grown));
    }

    [Fact]
    public async Task One_that_is_gone_or_lies_elsewhere_has()
    {
        var domain = await PoolDomain.OpenAsync(await TestDomain.LunAsync());
        var draft = new VolumeGroupDraft(domain.Group);
        var extents = domain.Group.Find("leases")!.ExtentCount;
        Assert.IsType<EditOutcome.Done>(draft.Remove("leases"));
        Assert.Contains("'leases' was moved or removed", domain.MovedSince(Build(draft)), StringComparison.Ordinal);
        Assert.IsType<EditOutcome.Done>(draft.CreateLinear("other", Id(2), extents, [], DateTimeOffset.UnixEpoch, "test"));
        Assert.IsType<EditOutcome.Done>(draft.CreateLinear("leases", Id(1), extents, [], DateTimeOffset.UnixEpoch, "test"));
        Assert.Contains("'leases' was moved or removed", domain.MovedSince(Build(draft)), StringComparison.Ordinal);
    }

    static LvmUuid Id(byte letter) => LvmUuid.FromRandomBytes([.. Enumerable.Repeat(letter, LvmUuid.Length)]);

    static VolumeGroup Build(VolumeGroupDraft draft) => draft.Build(draft.From.Seqno + 1, 2, DateTimeOffset.UnixEpoch, "test", "test");
}

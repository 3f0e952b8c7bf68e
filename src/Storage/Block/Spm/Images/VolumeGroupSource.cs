namespace OvirtSpm.Storage.Block.Spm.Images;

/// <summary>A block domain as the source of a move.</summary>
sealed class VolumeGroupSource(SpmTerm term, VolumeGroupWork work, VolumeRemoval removal, RequestId? request)
    : MoveSource(work, term.Journal, request)
{
    public override Guid Domain => term.Domain.Uuid;

    protected override long ExtentBytes => work.ExtentBytes;

    protected override async Task<PendingRemoval> BeginRemovalAsync(IReadOnlyList<VolumeInfo> chain)
    {
        var operations = await removal.MarkTogetherAsync(chain, Request);
        return new PendingRemoval(
            () => removal.RemoveMarkedAsync(chain, operations), () => operations.ToList().ForEach(term.Journal.Leave));
    }

    protected override SegmentTable Table(VolumeInfo volume) => term.Domain.Devices.Table(term.Volumes.Group, term.Volumes.Group.Find(volume.Name)!);
}

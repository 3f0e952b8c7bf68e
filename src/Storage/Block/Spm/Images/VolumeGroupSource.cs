namespace OvirtSpm.Storage.Block.Spm.Images;

/// <summary>A pool on a volume group that a volume leaves.</summary>
/// <param name="request">R24: under which id the journal remembers what became of it.</param>
sealed class VolumeGroupSource(SpmTerm term, VolumeGroupWork work, VolumeRemoval removal, RequestId? request = null) : MoveSource(work)
{
    public override Guid Domain => term.Domain.Uuid;

    protected override long ExtentBytes => work.ExtentBytes;

    protected override async Task<LettingGo> LetGoAsync(IReadOnlyList<VolumeInfo> chain)
    {
        var operations = await removal.MarkTogetherAsync(chain, request);
        return new LettingGo(() => removal.RemoveMarkedAsync(chain, operations), () => operations.ToList().ForEach(term.Journal.Leave));
    }

    protected override SegmentTable Table(VolumeInfo volume) => term.Domain.Devices.Table(term.Volumes.Group, term.Volumes.Group.Find(volume.Name)!);
}

namespace OvirtSpm.Storage.Files;

/// <summary>A file domain as the source of a move.</summary>
sealed class FileMoveSource(FileTerm term, FileWork work, FileRemoval removal, RequestId? request)
    : MoveSource(work, term.Journal, request)
{
    public override Guid Domain => term.Domain.Uuid;

    protected override long ExtentBytes => MovedVolume.FileUnitBytes;

    /// <summary>Reports each file's length as its size, because a sparse file may extend beyond its allocated size.</summary>
    protected override async Task<IReadOnlyList<MovedVolume>> DescribeAsync(IReadOnlyList<VolumeInfo> chain) => await Task.WhenAll(chain.Select(async volume =>
    {
        var file = await term.Share.StatAsync(term.Volumes.File(volume.Uuid)!.Path)
            ?? throw Refusal.Conflict($"cannot move volume {volume.Name}: its file is missing.");
        var bytes = CowSizes.RoundUp(Math.Min(file.SizeBytes, work.Layer(volume).SizeBytes), MovedVolume.FileUnitBytes);
        var runs = volume.Slot?.Format == VolumeFormat.Raw ? await work.Space.RunsAsync(volume.Name, bytes) : null;
        return MovedVolume.Of(volume) with
        {
            AllocatedBytes = bytes, Data = runs?.Where(run => !run.Zero).Select(run => new RangeReply(run.Start, run.Length)).ToList(),
        };
    }));

    protected override Task RequireRemovableAsync(IReadOnlyList<VolumeInfo> chain) => removal.RequireOwnFolderAsync(chain);

    protected override async Task<PendingRemoval> BeginRemovalAsync(IReadOnlyList<VolumeInfo> chain)
    {
        var operation = await term.BeginAsync(OperationKind.Remove, Request, chain[0].Uuid);
        try
        {
            var draft = term.Draft();
            await removal.TakeAwayTogetherAsync(chain, draft);
            work.End(operation, OperationOutcome.Done);
            term.InBackground(() => term.Share.RemoveAsync(draft));
            return new PendingRemoval(() => Task.CompletedTask, () => { });
        }
        finally
        {
            work.Leave(operation);
        }
    }

    protected override IDisposable Open(VolumeInfo volume) => work.Space.Open(volume.Name);

    protected override SegmentTable Table(VolumeInfo volume)
    {
        var layer = work.Layer(volume);
        return new SegmentTable([.. layer.Segments.Select(segment => work.Space.Segment(volume.Name, segment))], 0, 0);
    }
}

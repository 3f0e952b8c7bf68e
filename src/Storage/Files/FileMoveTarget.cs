namespace OvirtSpm.Storage.Files;

/// <summary>A file domain as the destination of a move.</summary>
/// <param name="request">R24: the request id under which the journal records the arrival.</param>
sealed class FileMoveTarget(FileTerm term, FileWork work, FileRemoval removal, FileCreation creation, RequestId? request = null) : MoveTarget(work)
{
    public override Guid Domain => term.Domain.Uuid;

    public override long ExtentBytes => MovedVolume.FileUnitBytes;

    public override bool BeginsEmpty => true;

    public override IReadOnlyList<VolumeSegment> Segments(string volume, IReadOnlyList<SegmentReply> segments) => [.. segments.Select(segment => work.Space.Segment(volume, segment))];

    public override Task ReceiveAsync(Guid from, MovedVolume volume, FillArrival fill, CancellationToken stop) =>
        creation.ReceiveAsync(new ImageOrigin.Arrival(from, volume, fill), stop);

    /// <summary>Makes the copies usable from the base up. The leaf comes last, so that a retry resumes an interrupted call.</summary>
    public override async Task<VolumeInfo> SettleAsync(IReadOnlyList<VolumeInfo> chain)
    {
        foreach (var volume in chain.Reverse().Where(volume => volume.Tags.MovedFrom is not null))
        {
            await work.WriteSlotAsync(
                volume, slot => slot.WithMovedFrom(null).WithDeparture(null) with { Legality = VolumeLegality.Legal });
        }
        if (request is { } id)
        {
            term.Journal.Enqueue(new JournalRecord.Answered(id, OperationKind.Create, chain[0].Uuid, OperationOutcome.Done));
        }
        return work.Find(chain[0].Name);
    }

    protected override Task DeleteAsync(VolumeInfo volume) => removal.DeleteAsync(volume);
}

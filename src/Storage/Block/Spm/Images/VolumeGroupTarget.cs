namespace OvirtSpm.Storage.Block.Spm.Images;

/// <summary>A block domain as the destination of a move.</summary>
/// <param name="request">R24: the request id under which the journal records the arrival.</param>
sealed class VolumeGroupTarget(SpmTerm term, VolumeGroupWork work, VolumeRemoval removal, VolumeCreation creation, RequestId? request = null) : MoveTarget(work)
{
    public override Guid Domain => term.Domain.Uuid;

    public override long ExtentBytes => work.ExtentBytes;

    public override IReadOnlyList<VolumeSegment> Segments(string volume, IReadOnlyList<SegmentReply> segments) =>
        [.. segments.Select(segment => term.Domain.Devices.Segment(volume, segment))];

    public override async Task ReceiveAsync(Guid from, MovedVolume volume, FillArrival fill, CancellationToken stop)
    {
        var copy = await creation.ReceiveAsync(new ImageOrigin.Arrival(from, volume, fill), stop);
        // R51: a file can be longer than its image. No host can use the copy yet, and an interrupted move replaces it.
        if (volume.Slot.Role != VolumeRole.Leaf)
        {
            await work.TryReduceReadOnlyAsync(copy);
        }
    }

    /// <summary>
    /// Makes the copies usable. The slots are written first, so that after a crash the tags still show an incomplete move.
    /// </summary>
    public override async Task<VolumeInfo> SettleAsync(IReadOnlyList<VolumeInfo> chain)
    {
        foreach (var volume in chain)
        {
            await work.WriteSlotAsync(volume, slot => slot.WithDeparture(null) with { Legality = VolumeLegality.Legal });
        }
        await work.CommitAsync("take in", chain[0].Name, draft => chain
            .Select(volume => draft.ChangeTags(volume.Name, [VolumeTags.MovedPrefix + volume.Tags.MovedFrom], []))
            .ToList().MaxBy(outcome => outcome is EditOutcome.Done)!,
            request is { } id ? [new JournalRecord.Answered(id, OperationKind.Create, chain[0].Uuid, OperationOutcome.Done)] : []);
        return work.Find(chain[0].Name);
    }

    protected override Task DeleteAsync(VolumeInfo volume) => removal.DeleteAsync(volume.Name);
}

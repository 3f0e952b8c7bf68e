namespace OvirtSpm.Storage.Files;

/// <summary>F4: sets aside, while there is space, what deletions and takeovers need once there is none.</summary>
/// <remarks>
/// It refills the spares, and preallocates the parts of the sparse file <c>spm</c> that this term and its successors are about to write.
/// The whole file would take 128 MiB. Where the file system cannot preallocate, each spare that a takeover uses frees some space.
/// </remarks>
sealed class ReserveUpkeep(FileDomain domain, OperationJournal journal, SpaceReserve reserve)
{
    const long MiB = 1 << 20, StepBytes = 64 << 10;

    /// <summary>More than a record in a checkpoint takes.</summary>
    const long RecordBytes = 96;

    /// <summary>The file system may have been full between two polls, so the spares are also counted at this interval.</summary>
    const int PollsPerRefill = 60;

    List<Region> allocated = [];
    int pollsToRefill;

    /// <summary>Called at the takeover, and then with each poll of the free space.</summary>
    /// <inheritdoc cref="SpaceReserve.RefillAsync" path="/param"/>
    public async Task RunAsync(ShareSpace space, Func<string> draft)
    {
        try
        {
            var wanted = Wanted();
            if (!wanted.SequenceEqual(allocated) && await domain.Share.AllocateAsync(DomainFiles.Spm, [.. wanted.Except(allocated)]))
            {
                allocated = wanted;
            }
            if (space.FreeBytes < SpaceReserve.AmpleBytes)
            {
                pollsToRefill = 0;
            }
            else if (--pollsToRefill < 0)
            {
                await reserve.RefillAsync(draft);
                pollsToRefill = PollsPerRefill;
            }
        }
        catch (Refusal)
        {
            // A quota or another program has taken the space. The next poll tries again.
        }
    }

    List<Region> Wanted()
    {
        var geometry = domain.Journal.Geometry;
        var (position, records) = journal.Progress;
        List<Region> ranges = [];
        if (position.Sequence > 0 && position.OffsetBytes < JournalGeometry.SegmentBytes)
        {
            ranges.Add(SegmentStart(geometry, geometry.IndexOf(position.Sequence), position.OffsetBytes + 2 * StepBytes));
        }
        // R18: a successor starts another segment with a checkpoint, and there may be many successors before any space is free.
        ranges.AddRange(Enumerable.Range(0, geometry.Segments).Select(index => SegmentStart(geometry, index, records * RecordBytes)));
        ranges.Add(new Region(SpmLayout.RecordChangesOffsetBytes, domain.Layout.HostRecordBytes));
        // Both copies of the member records, the grants, the CA and the commit decisions.
        for (var offset = SpmLayout.MemberRecords.OffsetBytes; offset < SpmLayout.Events.OffsetBytes; offset += MiB)
        {
            ranges.Add(new Region(offset, domain.Layout.HostRecordBytes));
        }
        return ranges;
    }

    /// <summary>The first bytes of a segment, and at least half a step more.</summary>
    static Region SegmentStart(JournalGeometry geometry, int index, long bytes) =>
        new(geometry.OffsetOf(index), Math.Min(CowSizes.RoundUp(bytes + StepBytes / 2, StepBytes), JournalGeometry.SegmentBytes));
}

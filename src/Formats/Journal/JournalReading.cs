using System.Collections.Immutable;

namespace OvirtSpm.Formats.Journal;

/// <summary>The result of reading one segment's header.</summary>
/// <param name="Header">Null if the header is invalid.</param>
/// <param name="Error"><see cref="RecordError.Empty"/> for a segment that was never used.</param>
public readonly record struct SegmentSummary(int Index, SegmentHeader? Header, RecordError Error);

/// <summary>The journal's contents, as read for a takeover or for inspection.</summary>
/// <param name="Log">The current segment; null if there is none yet.</param>
/// <param name="LastHappened">Whether the log's last commit took effect, according to the metadata text.</param>
/// <param name="Damage">The corruption found while reading.</param>
/// <param name="Before">The preceding segment of the same epoch, used only for its commits.</param>
public sealed record JournalReading(
    ImmutableArray<SegmentSummary> Segments, JournalLog? Log, bool LastHappened, ImmutableArray<JournalDamage> Damage,
    JournalLog? Before = null)
{
    private const ulong StartPositions = 4;

    /// <summary>R35: the segment of a deposed SPM, which may still write to it and to the next one; null if there is none.</summary>
    public ulong? SparedSequence { get; init; }

    /// <summary>Whether a segment with this sequence number would overwrite the deposed SPM's segment or the one after it.</summary>
    public bool IsSpared(JournalGeometry geometry, ulong sequence) => SparedSequence is { } spared and > 0
        && (geometry.IndexOf(sequence) == geometry.IndexOf(spared) || geometry.IndexOf(sequence) == geometry.IndexOf(spared + 1));

    /// <summary>The sequence number of a new epoch's first segment.</summary>
    public ulong FirstSequence(JournalGeometry geometry, ulong epoch)
    {
        // R18: skip the predecessor's current and next segment. As with texts in R4, also avoid a hung takeover that read the same state:
        // epochs rotate through four positions, each followed by a spare segment.
        var last = Segments.Max(segment => segment.Header?.Sequence ?? 0);
        var first = last + 2;
        while (first % (2 * StartPositions) != 2 * (epoch % StartPositions))
        {
            first++;
        }

        // After many failed takeovers the ring wraps around. Skip the segments that are still needed or spared.
        while (geometry.IndexOf(first) == Log?.Header.Index || geometry.IndexOf(first) == Before?.Header.Index || IsSpared(geometry, first))
        {
            first++;
        }

        return first;
    }

    /// <summary>The commit blocks of <see cref="Before"/> and <see cref="Log"/>, in order.</summary>
    /// <remarks>A commit that failed at the end of the preceding segment is omitted, because this segment reuses its seqno.</remarks>
    public IEnumerable<JournalBlock> Commits
    {
        get
        {
            var here = (Log?.Blocks ?? []).Where(block => block.Commit is not null).ToList();
            return (Before?.Blocks ?? []).Where(block => block.Commit is { } commit && (here is not [var first, ..] || commit.Seqno < first.Commit!.Value.Seqno)).Concat(here);
        }
    }

    /// <summary>
    /// R6b: returns the journaled commits that are newer than a metadata text, if any of them may have been acknowledged.
    /// </summary>
    /// <param name="headersLost">
    /// The metadata headers are known to have lost commits, so even the last commit may have been acknowledged.
    /// </param>
    /// <returns>Empty if only the log's last block is newer and no headers were lost: that commit was never acknowledged.</returns>
    public IReadOnlyList<JournalBlock> LostAbove(ulong epoch, uint seqno, bool headersLost = false)
    {
        var above = Commits.Where(block => (block.Position.Epoch, block.Commit!.Value.Seqno).CompareTo((epoch, seqno)) > 0).ToList();
        return !headersLost && above is [var only] && only == Log?.Unsettled ? [] : above;
    }

    /// <summary>The highest epoch in any segment header. R22: a new SPM's epoch must exceed it.</summary>
    public ulong HighestEpoch => Segments.Max(segment => segment.Header?.Epoch ?? 0);

    /// <summary>The first header or block in a newer format that this release cannot interpret, if any.</summary>
    public JournalDamage? Later => Damage.FirstOrDefault(damage => damage.Error == RecordError.UnknownVersion);

    public JournalState State() => Log?.State(LastHappened) ?? new JournalState();

    /// <param name="read">Reads the whole segment with a given index. The bytes must stay valid until the next call.</param>
    /// <param name="happened">Determines from the metadata text whether a block's commit took effect.</param>
    /// <remarks>
    /// The newest segment with a valid checkpoint supersedes all earlier ones. An epoch's first segment counts only if its takeover's
    /// commit took effect. Otherwise the predecessor's log applies, up to the end recorded for it, and its last commit is checked against
    /// the text again.
    /// </remarks>
    public static async ValueTask<JournalReading> ReadAsync(
        JournalGeometry geometry, ImmutableArray<SegmentSummary> segments, Func<int, ValueTask<ReadOnlyMemory<byte>>> read,
        Func<JournalBlock, bool> happened)
    {
        var damage = segments.Where(s => s.Error is not (RecordError.None or RecordError.Empty)).Select(s => new JournalDamage(s.Index, 0, s.Error)).ToList();
        var candidates = segments.Select(segment => segment.Header).OfType<SegmentHeader>()
            .OrderByDescending(header => header.Epoch).ThenByDescending(header => header.Sequence).ToList();
        JournalPosition? end = null;
        foreach (var header in candidates)
        {
            if (end is { } only && (header.Epoch != only.Epoch || header.Sequence != only.Sequence))
            {
                continue; // R18: only the segment recorded as the predecessor's end counts
            }

            var log = JournalLog.Read((await read(header.Index)).Span, header, geometry.SectorSize, end?.OffsetBytes);
            damage.AddRange(log.Damage);
            if (!log.IsOpened)
            {
                // The checkpoint was torn, so nothing here was acknowledged, or it was corrupted later. Either way, fall back to an earlier
                // segment.
                damage.Add(new JournalDamage(header.Index, geometry.SectorSize, RecordError.WrongChecksum));
                if (header is { BeginsEpoch: true, PredecessorEnd: null })
                {
                    break;
                }

                end = header.BeginsEpoch ? header.PredecessorEnd : end;
                continue;
            }

            var lastHappened = log.Unsettled is not { } unsettled || happened(unsettled);
            if (header.BeginsEpoch && log.Blocks.Length == 1 && !lastHappened)
            {
                if (header.PredecessorEnd is not { } before)
                {
                    break; // the journal's very first takeover did not take effect
                }

                end = before;
                continue;
            }

            var former = header.BeginsEpoch ? null : candidates.Find(h => h.Epoch == header.Epoch && h.Sequence == header.Sequence - 1);
            var commitsBefore = former is null ? null : JournalLog.Read((await read(former.Index)).Span, former, geometry.SectorSize);
            return new JournalReading(segments, log, lastHappened, [.. damage], commitsBefore);
        }

        return new JournalReading(segments, null, false, [.. damage]);
    }
}

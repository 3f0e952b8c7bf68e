using System.Collections.Immutable;

namespace OvirtSpm.Formats.Journal;

/// <summary>A corrupt location in the journal.</summary>
public sealed record JournalDamage(int Segment, int OffsetBytes, RecordError Error)
{
    public override string ToString() => $"journal segment {Segment}, byte {OffsetBytes}: {Explanation.Of(Error)}";
}

/// <summary>The valid contents of one journal segment.</summary>
/// <param name="Blocks">The valid blocks, in order. In an opened segment, the first is a checkpoint.</param>
/// <param name="End">The position after the last valid block.</param>
/// <param name="Damage">Invalid blocks that cannot be explained as the torn or unused end of the log.</param>
public sealed record JournalLog(SegmentHeader Header, ImmutableArray<JournalBlock> Blocks, JournalPosition End, ImmutableArray<JournalDamage> Damage)
{
    /// <param name="segment">The whole segment.</param>
    /// <param name="limitBytes">R18: the end that a successor recorded. Anything beyond it is a late write, and is ignored.</param>
    /// <remarks>
    /// An invalid block (torn, or old data) ends the log, unless a later block of the same log follows; then it is corruption. Another
    /// SPM's late write cannot pass for such a block, because the checksum covers the epoch and the position.
    /// </remarks>
    public static JournalLog Read(ReadOnlySpan<byte> segment, SegmentHeader header, int sectorSize, int? limitBytes = null)
    {
        var blocks = ImmutableArray.CreateBuilder<JournalBlock>();
        var damage = ImmutableArray.CreateBuilder<JournalDamage>();
        var (end, limit) = (sectorSize, Math.Min(limitBytes ?? segment.Length, segment.Length));
        JournalDamage? doubtful = null;
        for (var at = sectorSize; at < limit;)
        {
            var position = new JournalPosition(header.Epoch, header.Sequence, at);
            var error = JournalBlock.TryParse(segment[..limit], header.Pool, position, sectorSize, out var block);
            if (block is null)
            {
                doubtful ??= new JournalDamage(header.Index, at, error);
                at += sectorSize;
                continue;
            }

            if (doubtful is not null)
            {
                damage.Add(doubtful);
                doubtful = null;
            }

            blocks.Add(block);
            end = at += block.SizeBytes;
        }

        if (doubtful?.Error is RecordError.UnknownVersion or RecordError.BadField)
        {
            // The checksum is valid, so this is not a torn write, and it must be reported.
            damage.Add(doubtful);
        }

        return new JournalLog(header, blocks.ToImmutable(), new JournalPosition(header.Epoch, header.Sequence, end), damage.ToImmutable());
    }

    /// <summary>Whether the opening checkpoint is on disk, so that this segment needs no earlier one.</summary>
    public bool IsOpened => Blocks is [{ IsWhole: true }, ..];

    /// <summary>The last block, if it belongs to a commit. Only the metadata text can show whether that commit took effect.</summary>
    public JournalBlock? Unsettled => Blocks is [.., { Commit: not null } last] ? last : null;

    /// <param name="lastHappened">Whether the commit of <see cref="Unsettled"/> took effect.</param>
    public JournalState State(bool lastHappened)
    {
        var state = new JournalState();
        var unsettled = Unsettled;
        foreach (var block in Blocks)
        {
            state.NumbersUsed(block.LastOperation);
            // The checkpoint's records come first, and apply even if the commit did not happen.
            var isUncommitted = block == unsettled && !lastHappened;
            foreach (var record in isUncommitted ? block.Records.Take(block.CarriedRecords) : block.Records)
            {
                state.Apply(record);
            }
        }

        return state;
    }
}

using System.Collections.Immutable;

namespace OvirtSpm.Formats.Journal;

/// <summary>A record in a journal block. <see cref="JournalRecordCodec"/> defines the on-disk encoding.</summary>
public abstract record JournalRecord
{
    private JournalRecord()
    {
    }

    /// <summary>
    /// An operation that needs several writes has started. If it is still open at a takeover, the new SPM completes it or rolls it back.
    /// </summary>
    /// <param name="Operation">The operation's number in this journal.</param>
    /// <param name="Request">The request that started it; null if the caller gave no id.</param>
    /// <param name="FromBytes">For an extend of a raw volume, the previous size. Otherwise 0.</param>
    /// <param name="ToBytes">The absolute target size; 0 if the operation has none.</param>
    public sealed record Begun(ulong Operation, OperationKind Kind, RequestId? Request, Guid Volume, long FromBytes, long ToBytes) : JournalRecord;

    public sealed record Ended(ulong Operation, OperationOutcome Outcome) : JournalRecord;

    /// <summary>R24: the outcome of a request, kept for retries.</summary>
    public sealed record Answered(RequestId Request, OperationKind Kind, Guid Volume, OperationOutcome Outcome) : JournalRecord;

    /// <summary>R24: this client's replies up to this counter may have been discarded.</summary>
    public sealed record Forgotten(int Host, Guid Instance, ulong Counter) : JournalRecord;

    /// <summary>
    /// R6b: this block's commit allocated extents to a volume or changed its tags. Physical locations allow an exact replay.
    /// </summary>
    /// <param name="Lv">The LV's own uuid, 32 characters.</param>
    /// <param name="BeforeExtents">The volume's previous size in extents; 0 for a new volume.</param>
    /// <param name="Tags">The volume's tags if it is new or they changed; otherwise null.</param>
    public sealed record Granted(string Name, string Lv, long BeforeExtents, ImmutableArray<GrantedRun> Runs, EquatableList<string>? Tags) : JournalRecord
    {
        public bool Equals(Granted? other) =>
            other is not null && Name == other.Name && Lv == other.Lv && BeforeExtents == other.BeforeExtents && Runs.AsSpan().SequenceEqual(other.Runs.AsSpan())
            && Tags.Equals(other.Tags);

        public override int GetHashCode() => HashCode.Combine(Name, Lv, BeforeExtents, Runs.Length);
    }

    /// <summary>R6b: a volume's extents became free.</summary>
    /// <param name="LeftExtents">The number of extents that the volume keeps; 0 if it was deleted.</param>
    public sealed record Freed(string Name, string Lv, long LeftExtents) : JournalRecord;
}

/// <summary>Contiguous extents on one physical volume, which is identified by its index in the metadata text.</summary>
public readonly record struct GrantedRun(int Device, long Start, long Count);

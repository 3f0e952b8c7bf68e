namespace OvirtSpm.Formats.Journal;

/// <summary>A position in the journal.</summary>
/// <param name="Sequence">The segment's sequence number, which continues across epochs.</param>
/// <param name="OffsetBytes">The offset within the segment.</param>
public readonly record struct JournalPosition(ulong Epoch, ulong Sequence, int OffsetBytes)
{
    public override string ToString() => $"epoch {Epoch}, segment {Sequence}, byte {OffsetBytes}";
}

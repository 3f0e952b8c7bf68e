using OvirtSpm.Formats.SpmVolume;

namespace OvirtSpm.Formats.EventLog;

/// <summary>Places the event log's blocks consecutively in a ring, overwriting the oldest.</summary>
/// <remarks>
/// No block crosses a segment boundary, so each segment can be read alone. A frozen SPM has at most one write in flight, which may land at
/// any time: after the last block that its successor read or, if it does not fit there, at the start of the next segment. A successor
/// therefore skips at least one maximum block size. Epochs rotate through four starting positions, so that two takeovers from the same
/// state do not collide either.
/// </remarks>
public static class EventRing
{
    public const int SegmentBytes = 256 << 10;

    /// <summary>Kept small, because each new epoch skips up to four times this much, and the ring should span many epochs.</summary>
    public const int LargestBlockBytes = 8 << 10;

    private const int Places = 4;

    /// <summary>The space needed after the last block: one late write, and the four starting positions.</summary>
    private const int ClearanceBytes = (1 + Places) * LargestBlockBytes;

    public static int SizeBytes => (int)SpmLayout.Events.SizeBytes;

    public static int Segments => SizeBytes / SegmentBytes;

    /// <param name="end">The end of the last valid block; 0 if there is none.</param>
    /// <returns>Where the first block of an epoch goes.</returns>
    public static int BeginOf(ulong epoch, int end) =>
        ((HasClearance(end) ? end : NextSegment(end)) + (1 + (int)(epoch % Places)) * LargestBlockBytes) % SizeBytes;

    /// <returns>Where a block goes that follows another one of its epoch.</returns>
    public static int OffsetAfter(int end, int blockBytes) =>
        end + blockBytes <= NextSegment(end) ? end % SizeBytes : NextSegment(end) % SizeBytes;

    /// <summary>The ranges in which the next block can appear, whichever epoch writes it. Polling them detects new events.</summary>
    public static IEnumerable<(int OffsetBytes, int LengthBytes)> NextBlockRanges(int end)
    {
        var next = NextSegment(end);
        if (end < next)
        {
            yield return (end, Math.Min(ClearanceBytes, next - end));
        }

        if (!HasClearance(end))
        {
            yield return (next % SizeBytes, ClearanceBytes);
        }
    }

    private static bool HasClearance(int end) => end + ClearanceBytes <= NextSegment(end);

    /// <summary>Rounds up to a segment boundary; 0 gives the end of the first segment.</summary>
    private static int NextSegment(int end) => Math.Max(1, (end + SegmentBytes - 1) / SegmentBytes) * SegmentBytes;
}

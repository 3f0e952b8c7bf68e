using OvirtSpm.Formats.SpmVolume;

namespace OvirtSpm.Formats.EventLog;

/// <summary>Where the blocks of the pool's history lie: one behind the other, over the oldest ones when the region is full.</summary>
/// <remarks>
/// The region is a ring of segments. No block reaches over the end of one, so each can be read by itself.
/// A frozen SPM has at most one write under way, and no reset is waited for: it may land at any time. It goes behind the last block that its successor
/// has read, or, if it does not fit there, to the begin of the next segment. A successor therefore begins at least one block further on. Four epochs in
/// turn begin at places of their own, so that two takeovers that have read the same do not meet either.
/// </remarks>
public static class EventRing
{
    public const int SegmentBytes = 256 << 10;

    /// <summary>Small: each new epoch leaves up to four times as much unused, and the ring should remember many of them.</summary>
    public const int LargestBlockBytes = 8 << 10;

    private const int Places = 4;

    /// <summary>What has to be free behind the last block: the write that may still land, and the places of four epochs.</summary>
    private const int ClearanceBytes = (1 + Places) * LargestBlockBytes;

    public static int SizeBytes => (int)SpmLayout.Events.SizeBytes;

    public static int Segments => SizeBytes / SegmentBytes;

    /// <param name="end">Where the last block that counts ends; 0 when there is none.</param>
    /// <returns>Where the first block of an epoch goes.</returns>
    public static int BeginOf(ulong epoch, int end) =>
        ((HasClearance(end) ? end : NextSegment(end)) + (1 + (int)(epoch % Places)) * LargestBlockBytes) % SizeBytes;

    /// <returns>Where a block goes that follows another one of its epoch.</returns>
    public static int Behind(int end, int blockBytes) => end + blockBytes <= NextSegment(end) ? end % SizeBytes : NextSegment(end) % SizeBytes;

    /// <summary>Where the next block is, whoever writes it: to look there shows whether there is news.</summary>
    public static IEnumerable<(int OffsetBytes, int LengthBytes)> NewsBehind(int end)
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

    /// <summary>The end of the segment in which something ends; a full one's own end.</summary>
    private static int NextSegment(int end) => Math.Max(1, (end + SegmentBytes - 1) / SegmentBytes) * SegmentBytes;
}

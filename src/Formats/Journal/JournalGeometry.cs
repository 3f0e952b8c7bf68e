using OvirtSpm.Formats.SpmVolume;

namespace OvirtSpm.Formats.Journal;

/// <summary>The journal's layout: a ring of segments, each with a header sector followed by consecutive blocks of whole sectors.</summary>
/// <param name="Region">The journal's region in the <c>spm</c> volume.</param>
public sealed record JournalGeometry(Region Region, int SectorSize)
{
    /// <summary>Large enough for a full batch plus the largest checkpoint, and small enough for a successor to read at once.</summary>
    public const int SegmentBytes = 2 << 20;

    public int Segments => (int)(Region.SizeBytes / SegmentBytes);

    public int MaximumBlockBytes => SegmentBytes - SectorSize;

    public long OffsetOf(int segment) => Region.OffsetBytes + ((long)segment * SegmentBytes);

    /// <summary>Maps a segment's sequence number, which starts at 1, to its index in the ring.</summary>
    public int IndexOf(ulong sequence) => (int)((sequence - 1) % (ulong)Segments);

    public int RoundUp(int bytes) => (bytes + SectorSize - 1) / SectorSize * SectorSize;
}

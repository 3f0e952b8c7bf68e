namespace OvirtSpm.VolumeOps.Devices;

/// <summary>Maps a volume's offsets to device offsets, as of one metadata commit.</summary>
/// <remarks>Adjacent segments are coalesced, so that two descriptions of the same layout yield equal segments.</remarks>
public sealed class SegmentTable
{
    readonly VolumeSegment[] segments;
    readonly long[] starts;

    /// <param name="segments">The volume's segments in order, without gaps.</param>
    /// <param name="epoch">Version of the lease under which the commit was made.</param>
    /// <param name="seqno">Sequence number of the commit.</param>
    /// <exception cref="ArgumentException">
    /// A segment is empty, misaligned, outside its device or overlaps another, or the devices' sector sizes differ.
    /// </exception>
    public SegmentTable(IEnumerable<VolumeSegment> segments, ulong epoch, ulong seqno)
    {
        var joined = new List<VolumeSegment>();
        foreach (var segment in segments)
        {
            Check(segment, joined);
            if (joined is [.., var last] && ReferenceEquals(last.Device, segment.Device)
                && last.DeviceOffsetBytes + last.LengthBytes == segment.DeviceOffsetBytes)
            {
                joined[^1] = last with { LengthBytes = last.LengthBytes + segment.LengthBytes };
            }
            else
            {
                joined.Add(segment);
            }
        }

        this.segments = [.. joined];
        starts = new long[this.segments.Length];
        for (var i = 0; i < starts.Length; i++)
        {
            starts[i] = AllocatedBytes;
            AllocatedBytes = checked(AllocatedBytes + this.segments[i].LengthBytes);
        }

        Epoch = epoch;
        Seqno = seqno;
        Devices = [.. this.segments.Select(segment => segment.Device).Distinct(ReferenceEqualityComparer.Instance).Cast<IDataDevice>()];
    }

    /// <summary>The table of a volume that no guest uses, and that therefore needs no commit's version.</summary>
    internal static SegmentTable Of(IExtentSpace space, string volume, IEnumerable<SegmentReply> segments) =>
        new(segments.Select(segment => space.Segment(volume, segment)), 0, 0);

    public IReadOnlyList<VolumeSegment> Segments => segments;

    public IReadOnlyList<IDataDevice> Devices { get; }

    public ulong Epoch { get; }

    public ulong Seqno { get; }

    /// <summary>The total length of the segments, which is the volume's current size.</summary>
    public long AllocatedBytes { get; }

    /// <summary>The pieces of a range of the volume, in order.</summary>
    /// <returns>One piece for each segment that the range touches, with its offset on the device.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The range reaches outside the allocated part.</exception>
    public IEnumerable<VolumeSegment> Locate(long offsetBytes, long lengthBytes)
    {
        CheckRange(offsetBytes, lengthBytes);
        for (var done = 0L; done < lengthBytes;)
        {
            var piece = FirstPiece(offsetBytes + done, lengthBytes - done);
            done += piece.LengthBytes;
            yield return piece;
        }
    }

    /// <summary>
    /// Returns the first of <see cref="Locate"/>'s pieces for a non-empty range. Every guest request calls this, so it avoids an iterator.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The range reaches outside the allocated part.</exception>
    public VolumeSegment FirstPiece(long offsetBytes, long lengthBytes)
    {
        ArgumentOutOfRangeException.ThrowIfZero(lengthBytes);
        CheckRange(offsetBytes, lengthBytes);
        var index = starts.AsSpan().BinarySearch(offsetBytes);
        index = index < 0 ? ~index - 1 : index;
        var (segment, inside) = (segments[index], offsetBytes - starts[index]);
        return new(segment.Device, segment.DeviceOffsetBytes + inside, Math.Min(lengthBytes, segment.LengthBytes - inside));
    }

    /// <summary>R12: whether <paramref name="next"/> maps every byte of this table to the same location.</summary>
    public bool IsPrefixOf(SegmentTable next) =>
        next.AllocatedBytes >= AllocatedBytes
        && next.Locate(0, AllocatedBytes).SequenceEqual(segments);

    /// <summary>R12: why this table must not replace the live one; null if it may.</summary>
    public (GrowRefusal Reason, string Why)? RefusalAfter(SegmentTable live)
    {
        if (Epoch < live.Epoch || Seqno < live.Seqno)
        {
            return (GrowRefusal.Older, $"epoch {Epoch} seqno {Seqno} is older than the layout in use, {live.Epoch}/{live.Seqno}");
        }

        if (AllocatedBytes < live.AllocatedBytes)
        {
            return (GrowRefusal.Smaller, $"the new size of {AllocatedBytes} bytes is smaller than the {live.AllocatedBytes} in use");
        }

        return live.IsPrefixOf(this) ? null : (GrowRefusal.NotAPrefix, "data in use would be relocated");
    }

    /// <summary>Whether a piece is within one of the volume's segments. This is the last check before a write is issued.</summary>
    /// <remarks>
    /// A stray write would corrupt another volume or the pool's metadata, so the offset translation is verified independently.
    /// </remarks>
    public bool Contains(VolumeSegment piece)
    {
        foreach (var segment in segments)
        {
            if (ReferenceEquals(segment.Device, piece.Device)
                && piece.LengthBytes > 0
                && piece.DeviceOffsetBytes >= segment.DeviceOffsetBytes
                && piece.DeviceOffsetBytes + piece.LengthBytes <= segment.DeviceOffsetBytes + segment.LengthBytes)
            {
                return true;
            }
        }

        return false;
    }

    void CheckRange(long offsetBytes, long lengthBytes)
    {
        if (offsetBytes < 0 || lengthBytes < 0 || offsetBytes > AllocatedBytes - lengthBytes)
        {
            throw new ArgumentOutOfRangeException(nameof(offsetBytes),
                $"{lengthBytes} bytes at {offsetBytes} are outside the {AllocatedBytes} allocated bytes.");
        }
    }

    static void Check(VolumeSegment segment, List<VolumeSegment> before)
    {
        var (device, offset, length) = segment;
        var isAligned = offset % device.SectorSize == 0 && length % device.SectorSize == 0;
        if (length <= 0 || offset < 0 || !isAligned || offset > device.SizeBytes - length)
        {
            throw new ArgumentException(
                $"A segment of {length} bytes at {offset} is not sector-aligned or does not fit in {device.Name} ({device.SizeBytes} " +
                "bytes).", nameof(segment));
        }

        if (before is [var first, ..] && first.Device.SectorSize != device.SectorSize)
        {
            throw new ArgumentException(
                $"{first.Device.Name} and {device.Name} have different sector sizes; a volume cannot span both.", nameof(segment));
        }

        foreach (var other in before)
        {
            var overlaps = offset < other.DeviceOffsetBytes + other.LengthBytes && other.DeviceOffsetBytes < offset + length;
            if (ReferenceEquals(other.Device, device) && overlaps)
            {
                throw new ArgumentException(
                    $"Two segments of the volume overlap on {device.Name} near {offset}: the metadata is damaged.", nameof(segment));
            }
        }
    }
}

namespace OvirtSpm.LvmMetadata.OnDisk;

/// <summary>The ring buffer of a metadata area: locates texts, and chooses the position of the next one.</summary>
/// <remarks>
/// lvm2's texts start at multiples of 512 bytes and wrap around to byte 512. ovirt-spm's start at multiples of <see cref="Alignment"/> and
/// never wrap. Otherwise, with 4096-byte sectors, a text could share a sector with the header or another text, and a torn write would
/// damage both. R4: a text is limited to an eighth of the ring. That always leaves at least four disjoint positions clear of the current
/// text and the predecessor's next one, and takeovers rotate through them.
/// </remarks>
public readonly record struct MetadataRing
{
    private const long WideEnoughForPages = 256 << 10;

    public MetadataRing(long areaBytes, int sectorSize)
    {
        AreaBytes = areaBytes;
        // If there is room, align to 4 KiB even with 512-byte sectors, because 512e disks rewrite 4 KiB internally.
        Alignment = sectorSize > 4096 ? sectorSize : areaBytes >= WideEnoughForPages || sectorSize == 4096 ? 4096 : 512;
        FirstBytes = Alignment;
        LastBytes = areaBytes / Alignment * Alignment;
    }

    public long AreaBytes { get; }

    public int Alignment { get; }

    /// <summary>The lowest offset at which a new text may start.</summary>
    public long FirstBytes { get; }

    /// <summary>The offset by which a new text must end.</summary>
    public long LastBytes { get; }

    /// <summary>The maximum size of a new text, including the closing NUL.</summary>
    public long MaxTextBytes => Math.Max(0, (LastBytes - FirstBytes) / 8 / Alignment * Alignment);

    /// <summary>The bytes of a text, in order; two pieces when it wraps.</summary>
    public (RingPiece First, RingPiece Second) Pieces(TextLocation text)
    {
        var end = text.OffsetBytes + text.SizeBytes;
        return end <= AreaBytes
            ? (new RingPiece(text.OffsetBytes, end), default)
            : (new RingPiece(text.OffsetBytes, AreaBytes), new RingPiece(MdaHeader.Bytes, MdaHeader.Bytes + (end - AreaBytes)));
    }

    /// <summary>
    /// Chooses the offset of the next text: normally after the current one, or at the start of the ring if it does not fit there.
    /// </summary>
    /// <param name="live">The current text; null if there is none.</param>
    /// <param name="sizeBytes">The size, including the closing NUL.</param>
    /// <param name="takeover">R4: the epoch, if this is its first text. The position then avoids the late writes of former SPMs.</param>
    /// <param name="spared">R35: ranges to avoid, from <see cref="Spare"/>.</param>
    /// <returns>Null if the text does not fit.</returns>
    public long? Next(TextLocation? live, long sizeBytes, ulong? takeover = null, ReadOnlySpan<RingPiece> spared = default)
    {
        var needed = RoundUp(sizeBytes);
        if (live is not { IsEmpty: false, IsIgnored: false } text)
        {
            // R4: a predecessor that also found no text would write at the start of the ring.
            return takeover is { } number
                ? PlaceForEpoch(number, needed, [new RingPiece(MdaHeader.Bytes, FirstBytes + MaxTextBytes)], spared)
                : Fits(FirstBytes, needed, spared) ? FirstBytes : null;
        }
        Span<RingPiece> taken = stackalloc RingPiece[4 + spared.Length];
        var (first, second) = Pieces(text);
        taken[0] = first;
        taken[1] = second;
        var behind = RoundUp(second.LengthBytes > 0 ? second.EndBytes : first.EndBytes);
        var count = 2;
        if (takeover is not null)
        {
            // R4: the predecessor's next text may still be in flight. It follows the current one, or is at the start of the ring if it did
            // not fit. Exclude the range from lvm2's 512-byte boundary to the end of a maximum-size text.
            var from = (second.LengthBytes > 0 ? second.EndBytes : first.EndBytes) / MdaHeader.Bytes * MdaHeader.Bytes;
            taken[count++] = new RingPiece(from, Math.Min(behind + MaxTextBytes, AreaBytes));
            if (behind + MaxTextBytes > LastBytes)
            {
                taken[count++] = new RingPiece(MdaHeader.Bytes, FirstBytes + MaxTextBytes);
            }
        }
        spared.CopyTo(taken[count..]);
        var forbidden = taken[..(count + spared.Length)];
        if (takeover is { } epoch && PlaceForEpoch(epoch, needed, taken[..count], spared) is { } turn)
        {
            return turn;
        }
        if (Fits(behind, needed, forbidden))
        {
            return behind;
        }
        // Otherwise, try the end of each forbidden range and the start of the ring, and take the first in ring order.
        long? best = null;
        foreach (var piece in forbidden)
        {
            best = Better(best, RoundUp(piece.EndBytes), behind, needed, forbidden);
        }
        return Better(best, FirstBytes, behind, needed, forbidden);
    }

    /// <summary>
    /// R35: the ranges of a deposed SPM's text and its next two texts; two, because this copy's header may be one commit behind.
    /// </summary>
    public RingPiece[] Spare(long offsetBytes, long sizeBytes)
    {
        var (first, second) = Pieces(new TextLocation(offsetBytes, sizeBytes, 0, 0));
        var behind = Math.Max(FirstBytes, RoundUp(second.LengthBytes > 0 ? second.EndBytes : first.EndBytes));
        var end = behind + (2 * MaxTextBytes);
        return [first, second, new(behind, Math.Min(end, AreaBytes)), end > LastBytes ? new(0, FirstBytes + (2 * MaxTextBytes)) : default];
    }

    /// <summary>R4: rotates the position of the first text across successive epochs.</summary>
    /// <remarks>
    /// Two takeovers may start from the same text, and the first one's write may land after the second has committed. At the same position,
    /// it would corrupt the current text. R35: possibly only one of the two is interim, and so has fewer slots to choose from. The slot
    /// boundaries therefore do not depend on the spared ranges, and an interim SPM writes at the end of its slot.
    /// </remarks>
    private long? PlaceForEpoch(ulong epoch, long needed, ReadOnlySpan<RingPiece> forbidden, ReadOnlySpan<RingPiece> spared)
    {
        Span<long> places = stackalloc long[8];
        var count = 0;
        var (at, reach) = (FirstBytes, Math.Max(needed, MaxTextBytes / 2));
        while (MaxTextBytes >= needed && at + MaxTextBytes <= LastBytes && count < places.Length)
        {
            if (FirstOverlap(at, MaxTextBytes, forbidden) is { } piece)
            {
                at = RoundUp(piece.EndBytes);
                continue;
            }
            var end = at + MaxTextBytes;
            if (FirstOverlap(end - reach, reach, spared) is null)
            {
                places[count++] = spared.IsEmpty ? at : end - needed;
            }
            at = end;
        }
        return count == 0 ? null : places[(int)(epoch % (ulong)count)];
    }

    private long? Better(long? best, long candidate, long behind, long needed, ReadOnlySpan<RingPiece> forbidden)
    {
        candidate = Math.Max(candidate, FirstBytes);
        if (!Fits(candidate, needed, forbidden))
        {
            return best;
        }
        return best is { } other && Distance(other, behind) <= Distance(candidate, behind) ? best : candidate;
    }

    private long Distance(long at, long from) => at >= from ? at - from : at - from + AreaBytes;

    private bool Fits(long start, long needed, ReadOnlySpan<RingPiece> forbidden) =>
        start >= FirstBytes && start + needed <= LastBytes && FirstOverlap(start, needed, forbidden) is null;

    private static RingPiece? FirstOverlap(long start, long length, ReadOnlySpan<RingPiece> forbidden)
    {
        foreach (var piece in forbidden)
        {
            if (piece.LengthBytes > 0 && piece.Overlaps(new RingPiece(start, start + length)))
            {
                return piece;
            }
        }
        return null;
    }

    private long RoundUp(long bytes) => (bytes + Alignment - 1) / Alignment * Alignment;
}

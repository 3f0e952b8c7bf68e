using OvirtSpm.LvmMetadata.Model;
using OvirtSpm.LvmMetadata.OnDisk;

namespace OvirtSpm.LvmMetadata.Store;

/// <summary>Reads the metadata copies of one device: first their headers, and then the texts that those point to.</summary>
internal static class CopyReader
{
    /// <summary>How often to start again when commits go round the whole ring, which holds at least eight texts, during one read.</summary>
    private const int MaxAttempts = 16;

    /// <summary>How often to read headers that disagree. They do so for a few requests of each commit, which costs a second text.</summary>
    private const int HeaderAttempts = 3;

    /// <param name="known">A text already parsed, so that the second copy of the same bytes is not parsed again.</param>
    /// <param name="verifiesAll">False to omit a text whose header has the size and checksum of one that this call has read.</param>
    /// <param name="earlier">The result of an earlier call, whose unchanged volumes are not parsed again.</param>
    /// <returns>One result for each area.</returns>
    public static async ValueTask<List<CopyRead>> ReadAsync(
        IPvArea pv, IReadOnlyList<DiskArea> areas, CopyRead? known, bool verifiesAll, VolumeGroup? earlier = null)
    {
        var headers = await ReadHeadersAsync(pv, [.. areas.Where(area => Fits(pv, area))]);
        List<CopyRead> copies = [];
        foreach (var area in areas)
        {
            if (!headers.TryGetValue(area, out var header))
            {
                copies.Add(CopyRead.Bad(new CopyState.BadHeader(
                    $"the label places a metadata area of {area.SizeBytes} bytes at byte {area.OffsetBytes}, which does not fit on the " +
                    $"device of {pv.SizeBytes} bytes")));
            }
            else if (!verifiesAll && known?.Location is { } verified && header.NamesSameTextAs(verified))
            {
                copies.Add(known with { Location = header.Header.Committed });
            }
            else
            {
                copies.Add(await ReadCopyAsync(pv, area, header, known, earlier));
                known = copies[^1].Group is null ? known : copies[^1];
            }
        }
        return copies;
    }

    private static bool Fits(IPvArea pv, DiskArea area) =>
        area.OffsetBytes % pv.SectorSize == 0 && area.SizeBytes >= 2 * MdaHeader.Bytes && area.OffsetBytes <= pv.SizeBytes - area.SizeBytes;

    private static async ValueTask<Dictionary<DiskArea, HeaderRead>> ReadHeadersAsync(IPvArea pv, List<DiskArea> areas)
    {
        Dictionary<DiskArea, HeaderRead> headers = [];
        for (var attempt = 0; attempt < HeaderAttempts; attempt++)
        {
            foreach (var area in areas)
            {
                headers[area] = await HeaderRead.ReadAsync(pv, area);
            }
            if (headers.Values.Where(header => header.NamesText).DistinctBy(header => header.Header.Committed.Crc).Count() < 2)
            {
                break;
            }
        }
        return headers;
    }

    private static async ValueTask<CopyRead> ReadCopyAsync(
        IPvArea pv, DiskArea area, HeaderRead header, CopyRead? known, VolumeGroup? earlier)
    {
        var isDoubtful = false;
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            var read = await ReadOnceAsync(pv, area, header, known, earlier);
            // R56: the checksum proves that this is the text that the header pointed to, whatever has been committed since.
            if (read.State is not (CopyState.BadHeader or CopyState.BadText))
            {
                return read;
            }
            // A read that races with a writer may be torn. Report damage only if it is seen twice under an unchanged header.
            var again = await HeaderRead.ReadAsync(pv, area);
            var moved = again.Error != header.Error || again.Header.Committed != header.Header.Committed;
            if (isDoubtful && !moved)
            {
                return read;
            }
            (header, isDoubtful) = (again, !moved);
        }
        throw new IOException(
            $"{pv.Name}: the metadata was overwritten {MaxAttempts} times while it was being read: this host reads much more slowly " +
            "than another one writes. Check this host's paths to the storage, and try again.");
    }

    private static async ValueTask<CopyRead> ReadOnceAsync(
        IPvArea pv, DiskArea area, HeaderRead read, CopyRead? known, VolumeGroup? earlier)
    {
        if (read.Error != HeaderError.None)
        {
            return CopyRead.Bad(new CopyState.BadHeader($"{read.Error} in sector {area.OffsetBytes / 512}"));
        }
        var location = read.Header.Committed;
        if (location.IsIgnored)
        {
            return new CopyRead(new CopyState.Ignored(), location, null, default);
        }
        if (location.IsEmpty)
        {
            return new CopyRead(new CopyState.Empty(), location, null, default);
        }
        var text = await ReadTextAsync(pv, area, location);
        var at = $"at sector {(area.OffsetBytes + location.OffsetBytes) / 512} ({location})";
        if (LvmCrc.Compute(text.Span) != location.Crc)
        {
            return new CopyRead(new CopyState.BadText(
                $"the checksum {at} does not match: the text was partially written or overwritten"), location, null, default);
        }
        if (known?.Group is not null && known.Text.Span.SequenceEqual(text.Span))
        {
            return new CopyRead(known.State, location, known.Group, known.Text);
        }
        return VolumeGroupParser.Parse(text, out var group, earlier) is { } problem
            ? new CopyRead(new CopyState.BadText($"the text {at} has the right checksum but is not a valid volume group: {problem}"), location, null, text)
            : new CopyRead(new CopyState.Current(), location, group, text);
    }

    public static async ValueTask<ReadOnlyMemory<byte>> ReadTextAsync(IPvArea pv, DiskArea area, TextLocation location)
    {
        var (first, second) = new MetadataRing(area.SizeBytes, pv.SectorSize).Pieces(location);
        var text = new byte[location.SizeBytes];
        await ReadPieceAsync(pv, area.OffsetBytes + first.StartBytes, text.AsMemory(0, (int)first.LengthBytes));
        if (second.LengthBytes > 0)
        {
            await ReadPieceAsync(pv, area.OffsetBytes + second.StartBytes, text.AsMemory((int)first.LengthBytes, (int)second.LengthBytes));
        }
        return text;
    }

    /// <summary>Reads an unaligned range through whole sectors, because lvm2's texts need not be sector-aligned.</summary>
    private static async ValueTask ReadPieceAsync(IPvArea pv, long offset, Memory<byte> destination)
    {
        var start = offset / pv.SectorSize * pv.SectorSize;
        var end = (offset + destination.Length + pv.SectorSize - 1) / pv.SectorSize * pv.SectorSize;
        var buffer = DiskMemory.Rent((int)(end - start));
        await pv.ReadAsync(start, buffer[..(int)(end - start)]);
        buffer.Slice((int)(offset - start), destination.Length).CopyTo(destination);
        DiskMemory.Return(buffer);
    }
}

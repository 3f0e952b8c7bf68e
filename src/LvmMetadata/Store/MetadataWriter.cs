using OvirtSpm.LvmMetadata.Model;
using OvirtSpm.LvmMetadata.OnDisk;

namespace OvirtSpm.LvmMetadata.Store;

/// <summary>S3: writes a metadata text in an order that keeps either the old or the new group readable at all times.</summary>
internal sealed class MetadataWriter
{
    private Memory<byte> text;

    /// <summary>The reused buffer for header checks, which run every second and never overlap.</summary>
    private Memory<byte> header;

    /// <summary>Null where no journal is kept.</summary>
    public ICommitJournal? Journal { get; set; }

    /// <summary>R35: the position of a deposed SPM's text in each copy, which new texts must avoid.</summary>
    public IReadOnlyList<(long OffsetBytes, long SizeBytes)> Spared { get; set; } = [];

    /// <param name="copies">All copies in use; on success, they are updated with the new locations.</param>
    /// <param name="isFirst">R4: the first text of an epoch.</param>
    /// <remarks>
    /// R2: the order is journal block, text 1, text 2, flush, header 1, flush, header 2, flush, with one write at a time. A crash before
    /// header 1 leaves the old group in both copies. A later one leaves the new group in at least one, and both lvm2 and ovirt-spm select
    /// the newer. Writing 4 MB texts in parallel is not measurably faster. With FUA, the order is the same, but the flushes are omitted.
    /// </remarks>
    public async ValueTask<CommitOutcome> WriteAsync(List<MetadataCopy> copies, VolumeGroup next, IWriteGuard guard, bool isFirst)
    {
        var size = next.TextLength + 1;
        var places = new long[copies.Count];
        for (var i = 0; i < copies.Count; i++)
        {
            // R4: a text is limited to a share of the ring, so that there is always room beside the current text and a late one.
            var ring = copies[i].Ring;
            var spared = i < Spared.Count ? ring.Spare(Spared[i].OffsetBytes, Spared[i].SizeBytes) : [];
            if (size > ring.MaxTextBytes || ring.Next(copies[i].Location, size, isFirst ? guard.Epoch : null, spared) is not { } place)
            {
                return new CommitOutcome.NotIssued(
                    $"{copies[i].Where}: a text of {size} bytes does not fit beside the current one; " +
                    $"at most {ring.MaxTextBytes} bytes fit: remove volumes or tags",
                    IsTooLarge: size > ring.MaxTextBytes);
            }
            places[i] = place;
        }
        var crc = Render(next, size);
        var issued = false;
        // An epoch's first commit always flushes, because it builds on a predecessor's writes, which may not be durable.
        var forced = !isFirst && copies.TrueForAll(copy => copy.Pv.ForcesWrites);
        ValueTask? Issue(IPvArea pv, long offsetBytes, ReadOnlyMemory<byte> bytes) =>
            guard.Issue(() => forced ? pv.WriteForcedAsync(offsetBytes, bytes) : pv.WriteAsync(offsetBytes, bytes));
        try
        {
            // If another writer has committed meanwhile, its text is where this one would go, and must not be overwritten.
            if (await FindForeignAsync(copies) is { } foreign)
            {
                return new CommitOutcome.ForeignWrite(foreign);
            }
            if (Journal is { } journal)
            {
                // R6b: record the allocations in the journal first. The flush of the texts makes both durable.
                if (journal.Note(next, size, crc, places) is not { } note)
                {
                    return new CommitOutcome.NotIssued("the change is too large for one block of the journal; split it into smaller ones");
                }
                if (Issue(note.Pv, note.OffsetBytes, note.Bytes) is not { } noting)
                {
                    return Fenced(issued, "before the journal");
                }
                issued = true;
                await noting;
            }
            for (var i = 0; i < copies.Count; i++)
            {
                var (copy, at, align) = (copies[i], copies[i].Area.OffsetBytes + places[i], copies[i].Ring.Alignment);
                // R2: the deadline is read directly before each write.
                if (Issue(copy.Pv, at, text[..((size + align - 1) / align * align)]) is not { } writing)
                {
                    return Fenced(issued, "before the text");
                }
                issued = true;
                await writing;
            }
            if (!forced)
            {
                await FlushAllAsync(copies);
            }
            // R25: after the flush, reread the lease and the headers in parallel. No header points to the new texts yet.
            var confirming = guard.ConfirmAsync().AsTask();
            string? meanwhile;
            try
            {
                meanwhile = await FindForeignAsync(copies);
            }
            finally
            {
                // Wait even if a header read failed. Otherwise the term could end, and release the lease while it is being read.
                await confirming;
            }
            if (await confirming is { } objection)
            {
                return new CommitOutcome.NotIssued(objection);
            }
            if (meanwhile is not null)
            {
                return new CommitOutcome.ForeignWrite(meanwhile);
            }
            var written = new List<MetadataCopy>(copies.Count);
            for (var i = 0; i < copies.Count; i++)
            {
                var location = new TextLocation(places[i], size, crc, 0);
                var (copy, memory) = (copies[i], DiskMemory.Rent(copies[i].HeaderWriteBytes));
                var header = await HeaderSectorAsync(copy, location, memory);
                if (i > 0 && await guard.ConfirmTermAsync() is { } deposed)
                {
                    return new CommitOutcome.Unknown(deposed);
                }
                // R2: check the deadline after all reads, because the host may have stalled during one.
                if (Issue(copy.Pv, copy.Area.OffsetBytes, header) is not { } writing)
                {
                    return Fenced(issued, "before a header");
                }
                await writing;
                DiskMemory.Return(memory);
                // R2: the second header is written only after the first is durable, or a crash could damage both.
                if (!forced)
                {
                    await copy.Pv.FlushAsync();
                }
                written.Add(copies[i] with { Location = location });
            }
            // R34: a successor may have read the metadata after a late write reverted the first header, and before the last one landed.
            if (await guard.ConfirmTermAsync() is { } replaced)
            {
                return new CommitOutcome.Unknown(replaced);
            }
            // R1: a commit that completes after the deadline is not acknowledged, although it may well be there.
            if (!guard.MayWrite())
            {
                return Fenced(issued, "after the last flush");
            }
            copies.Clear();
            copies.AddRange(written);
            return new CommitOutcome.Committed(next);
        }
        catch (IOException failure)
        {
            return issued ? new CommitOutcome.Unknown(failure.Message) : new CommitOutcome.NotIssued(failure.Message);
        }
    }

    /// <returns>A description of the first header whose slot 0 has changed unexpectedly; null if none has.</returns>
    public async ValueTask<string?> FindForeignAsync(List<MetadataCopy> copies)
    {
        foreach (var copy in copies)
        {
            // Reuse the buffer only after a successful read; after a failure, the device may still be writing to it.
            var buffer = header.Length >= copy.HeaderWriteBytes ? header : DiskMemory.Allocate(copy.HeaderWriteBytes);
            header = default;
            var read = await HeaderRead.ReadAsync(copy.Pv, copy.Area, buffer);
            header = buffer;
            if (read.Error == HeaderError.None ? read.Header.Committed != copy.Location : copy.Location is not null)
            {
                var found = read.Error == HeaderError.None ? read.Header.Committed.ToString() : $"a damaged header ({read.Error})";
                return $"{copy.Where}: slot 0 of the header was {copy.Location?.ToString() ?? "damaged"} and is now {found}: another program or host wrote it";
            }
        }
        return null;
    }

    public static async ValueTask FlushAllAsync(List<MetadataCopy> copies)
    {
        foreach (var pv in copies.Select(copy => copy.Pv).Distinct())
        {
            await pv.FlushAsync();
        }
    }

    public static async ValueTask WriteHeaderAsync(MetadataCopy copy, TextLocation location) =>
        await copy.Pv.WriteAsync(copy.Area.OffsetBytes, await HeaderSectorAsync(copy, location, DiskMemory.Allocate(copy.HeaderWriteBytes)));

    /// <param name="memory">A buffer of at least <see cref="MetadataCopy.HeaderWriteBytes"/>. The result is a slice of it.</param>
    internal static async ValueTask<Memory<byte>> HeaderSectorAsync(MetadataCopy copy, TextLocation location, Memory<byte> memory)
    {
        var sector = memory[..copy.HeaderWriteBytes];
        if (sector.Length > MdaHeader.Bytes)
        {
            // Preserve the rest of a 4096-byte sector, where stock lvm2 may have stored the current text.
            await copy.Pv.ReadAsync(copy.Area.OffsetBytes, sector);
        }
        new MdaHeader(copy.Area.OffsetBytes, copy.Area.SizeBytes, location, default).Format(sector.Span);
        return sector;
    }

    private uint Render(VolumeGroup next, int size)
    {
        var padded = (size + 4095) / 4096 * 4096;
        if (text.Length < padded)
        {
            text = DiskMemory.Allocate(padded + (padded / 2 / 4096 * 4096));
        }
        var length = next.WriteText(text.Span);
        text.Span[length..padded].Clear();
        return LvmCrc.Compute(text.Span[..size]);
    }

    private static CommitOutcome Fenced(bool issued, string when) => issued
        ? new CommitOutcome.Unknown($"the lease's deadline passed {when}")
        : new CommitOutcome.NotIssued($"the lease's deadline passed {when}");

    /// <returns>False if the guard does not permit the write.</returns>
    public static async ValueTask<bool> TryWriteAsync(IWriteGuard guard, IPvArea pv, long offsetBytes, Memory<byte> bytes)
    {
        if (guard.Issue(() => pv.WriteAsync(offsetBytes, bytes)) is not { } writing)
        {
            return false;
        }
        await writing;
        return true;
    }
}

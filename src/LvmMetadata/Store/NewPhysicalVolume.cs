using System.Collections.Immutable;
using System.Text;
using OvirtSpm.LvmMetadata.Edit;
using OvirtSpm.LvmMetadata.Model;
using OvirtSpm.LvmMetadata.OnDisk;

namespace OvirtSpm.LvmMetadata.Store;

/// <summary>Prepares a device for joining a group, in oVirt's layout: two metadata areas, both ignored.</summary>
/// <remarks>
/// As with vgextend, the device is initialized and marked as used before the group's metadata lists it. After a crash in between, it would
/// look like a member of some other group. A note in the first area, which LVM does not read, therefore names the group that it is joining.
/// The note is erased once the commit is durable.
/// </remarks>
public sealed class NewPhysicalVolume
{
    /// <summary>The note's offset in the first area: after the header, and aligned for any sector size.</summary>
    private const int NoteAt = 4096;
    private const int NoteBytes = 4096;

    private readonly IPvArea pv;
    private readonly LvmUuid group;
    private readonly ImmutableArray<DiskArea> areas;
    private readonly IReadOnlyList<FoundSignature> wiped;

    private NewPhysicalVolume(
        IPvArea pv, LvmUuid group, LvmUuid uuid, PvExtents extents, ImmutableArray<DiskArea> areas, IReadOnlyList<FoundSignature> wiped)
    {
        (this.pv, this.group, Uuid, Extents, this.areas, this.wiped) = (pv, group, uuid, extents, areas, wiped);
    }

    public LvmUuid Uuid { get; }

    public PvExtents Extents { get; }

    /// <param name="group">The group to join. The caller has checked that the device is not yet a member.</param>
    /// <param name="uuid">The UUID for the device, unless it has one from an interrupted attempt to join this group.</param>
    /// <param name="wipe">Allow existing data to be overwritten.</param>
    /// <returns>The prepared device, or the reason why it is unusable, such as its size or existing data. Nothing is written.</returns>
    /// <exception cref="IOException">The device failed.</exception>
    public static async ValueTask<(NewPhysicalVolume? Volume, string Problem)> PrepareAsync(
        IPvArea pv, LvmUuid group, LvmUuid uuid, long extentSizeBytes, long metadataAreaBytes, bool wipe)
    {
        var size = pv.SizeBytes / pv.SectorSize * pv.SectorSize;
        var options = new VgCreateOptions
        {
            Name = "", VgUuid = group, PvUuid = uuid, ExtentSizeBytes = extentSizeBytes, MetadataAreaBytes = metadataAreaBytes, Copies = 2,
        };
        if (PvLayout.For(size, pv.SectorSize, options, out var problem) is not { } layout)
        {
            return (null, problem);
        }
        var areas = ImmutableArray.Create(layout.First, layout.Second!.Value);
        var left = await LeftBehindAsync(pv, group, areas);
        var found = await DeviceProbe.ProbeAsync(pv);
        if (!wipe && found.Any(signature => left is null || !areas.Any(area => IsOurs(signature, area))))
        {
            return (null, $"it is not empty: {string.Join(", ", found)}");
        }
        return (new NewPhysicalVolume(pv, group, left ?? uuid, new PvExtents(size, layout.ExtentStartBytes, layout.ExtentCount), areas, found), "");
    }

    /// <summary>Writes the note, the headers and the label, but commits nothing. Idempotent.</summary>
    /// <returns>False if the guard rejected a write.</returns>
    public async ValueTask<bool> WriteAsync(IWriteGuard guard)
    {
        foreach (var signature in wiped)
        {
            var start = signature.OffsetBytes / pv.SectorSize * pv.SectorSize;
            var end = (signature.OffsetBytes + signature.LengthBytes + pv.SectorSize - 1) / pv.SectorSize * pv.SectorSize;
            if (!await MetadataWriter.TryWriteAsync(guard, pv, start, DiskMemory.Allocate((int)(end - start))))
            {
                return false;
            }
        }
        // Write the note first, so that a retry recognizes the headers and the label as its own.
        if (!await MetadataWriter.TryWriteAsync(guard, pv, areas[0].OffsetBytes + NoteAt, Note(group, Uuid)))
        {
            return false;
        }
        await pv.FlushAsync();
        foreach (var area in areas)
        {
            var header = DiskMemory.Allocate(4096);
            var ignored = new TextLocation(OffsetBytes: 0, SizeBytes: 0, Crc: 0, Flags: 1);
            new MdaHeader(area.OffsetBytes, area.SizeBytes, ignored, default).Format(header.Span);
            if (!await MetadataWriter.TryWriteAsync(guard, pv, area.OffsetBytes, header))
            {
                return false;
            }
        }
        await pv.FlushAsync();
        var sectors = DiskMemory.Allocate(Math.Max(PvLabel.ScanSectors * PvLabel.SectorBytes, pv.SectorSize));
        new PvLabel(1, Uuid, Extents.DeviceBytes, [new DiskArea(Extents.StartBytes, 0)], areas, 2, 1, []).Format(sectors.Span[PvLabel.SectorBytes..]);
        if (!await MetadataWriter.TryWriteAsync(guard, pv, 0, sectors))
        {
            return false;
        }
        await pv.FlushAsync();
        return true;
    }

    /// <summary>Erases the note. Call this once the commit that adds the device is durable.</summary>
    /// <param name="label">The device's current label.</param>
    /// <exception cref="IOException">The device failed. The call can be repeated.</exception>
    public static async ValueTask ForgetNoteAsync(IPvArea pv, LvmUuid group, PvLabel label, IWriteGuard guard)
    {
        if (!label.MetadataAreas.IsEmpty && await ReadNoteAsync(pv, label.MetadataAreas[0]) == (group, label.PvUuid)
            && guard.Issue(() => pv.WriteAsync(label.MetadataAreas[0].OffsetBytes + NoteAt, DiskMemory.Allocate(NoteBytes))) is { } writing)
        {
            await writing;
            await pv.FlushAsync();
        }
    }

    /// <summary>As <c>pvremove</c>: erases the label, the headers and the note. The extents keep their contents.</summary>
    /// <exception cref="IOException">The device failed, or the guard has closed.</exception>
    public static async ValueTask EraseAsync(IPvArea pv, LvmUuid uuid, IWriteGuard guard)
    {
        if (await ReadLabelAsync(pv) is not { } label || label.PvUuid != uuid)
        {
            return;
        }
        var zeros = DiskMemory.Allocate(NoteAt + NoteBytes);
        var offsets = label.MetadataAreas.Select(area => area.OffsetBytes).Prepend(0);
        foreach (var offset in offsets.Where(at => at <= pv.SizeBytes - zeros.Length))
        {
            await (guard.Issue(() => pv.WriteAsync(offset, zeros)) ?? throw new IOException("the lease's deadline has passed"));
        }
        await pv.FlushAsync();
    }

    /// <returns>The device's label; null if it has no valid one.</returns>
    /// <exception cref="IOException">The device failed.</exception>
    public static async ValueTask<PvLabel?> ReadLabelAsync(IPvArea pv) => (await PvScan.ReadLabelAsync(pv)).Label;

    /// <summary>The UUID from an interrupted attempt to add the device to this group; null if there was none.</summary>
    private static async ValueTask<LvmUuid?> LeftBehindAsync(IPvArea pv, LvmUuid group, ImmutableArray<DiskArea> areas)
    {
        if (await ReadNoteAsync(pv, areas[0]) is not { } note || note.Group != group)
        {
            return null;
        }
        if (await ReadLabelAsync(pv) is { } label && (label.Sector != 1 || label.PvUuid != note.Pv || !label.MetadataAreas.SequenceEqual(areas)))
        {
            return null; // the device has been relabeled since
        }
        var header = DiskMemory.Allocate(Math.Max(MdaHeader.Bytes, pv.SectorSize));
        foreach (var area in areas)
        {
            var read = await HeaderRead.ReadAsync(pv, area, header);
            if (read.Error == HeaderError.None ? !read.Header.Committed.IsIgnored || !read.Header.Committed.IsEmpty : header.Span.IndexOfAnyExcept((byte)0) >= 0)
            {
                return null;
            }
        }
        return note.Pv;
    }

    private static bool IsOurs(FoundSignature signature, DiskArea area) => signature.OffsetBytes == PvLabel.SectorBytes
        || signature.OffsetBytes > area.OffsetBytes && signature.OffsetBytes < area.OffsetBytes + MdaHeader.Bytes;

    private static async ValueTask<(LvmUuid Group, LvmUuid Pv)?> ReadNoteAsync(IPvArea pv, DiskArea first)
    {
        if (first.OffsetBytes % pv.SectorSize != 0 || first.OffsetBytes > pv.SizeBytes - NoteAt - NoteBytes)
        {
            return null;
        }
        var note = DiskMemory.Allocate(NoteBytes);
        await pv.ReadAsync(first.OffsetBytes + NoteAt, note);
        var words = Encoding.ASCII.GetString(note.Span).Split(' ', '\n');
        return words is [_, _, _, _, var own, _, _, _, var group, _] && LvmUuid.TryParse(own, out var found) && LvmUuid.TryParse(group, out var into)
            && note.Span.SequenceEqual(Note(into, found).Span)
            ? (into, found)
            : null;
    }

    private static Memory<byte> Note(LvmUuid group, LvmUuid pv)
    {
        var note = DiskMemory.Allocate(NoteBytes);
        Encoding.ASCII.GetBytes($"spm adds physical volume {pv} to volume group {group}\n", note.Span);
        return note;
    }
}

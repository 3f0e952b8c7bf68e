using OvirtSpm.LvmMetadata.Edit;
using OvirtSpm.LvmMetadata.Model;
using OvirtSpm.LvmMetadata.OnDisk;

namespace OvirtSpm.LvmMetadata.Store;

/// <summary>Updates the label and metadata areas of an enlarged device, before a commit adds its new extents.</summary>
/// <remarks>
/// The second metadata area is at the end of the device, where the new space begins. It is recreated at the new end with the current text,
/// and the label is then pointed to it. Only after that may a commit turn the old area into extents:
/// <code>
/// step                       state after a crash
/// new area: text, header     unreferenced data
/// label                      two current copies and an unused old area; a retry continues
/// text with more extents     as for any commit
/// </code>
/// </remarks>
public sealed class GrownPhysicalVolume
{
    private const int HeaderBytes = 4096;

    private readonly IPvArea pv;
    private readonly PvLabel label;
    private readonly DiskArea first, second;

    private GrownPhysicalVolume(IPvArea pv, PvLabel label, DiskArea first, DiskArea second, PvExtents extents) =>
        (this.pv, this.label, this.first, this.second, Extents) = (pv, label, first, second, extents);

    public LvmUuid Uuid => label.PvUuid;

    public PvExtents Extents { get; }

    /// <param name="known">The physical volume as the metadata describes it.</param>
    /// <returns>The prepared device, or the reason why it cannot grow. Both are null if there is no room for another extent.</returns>
    /// <exception cref="IOException">The device failed.</exception>
    public static async ValueTask<(GrownPhysicalVolume? Volume, string? Problem)> PrepareAsync(
        IPvArea pv, PhysicalVolume known, long extentSizeBytes, long metadataAreaBytes)
    {
        var size = pv.SizeBytes / pv.SectorSize * pv.SectorSize;
        var options = new VgCreateOptions
        {
            Name = "", VgUuid = known.Uuid, PvUuid = known.Uuid, ExtentSizeBytes = extentSizeBytes, MetadataAreaBytes = metadataAreaBytes, Copies = 2,
        };
        var (label, unlabelled) = await PvScan.ReadLabelAsync(pv);
        if (label?.PvUuid != known.Uuid)
        {
            return (null, label is null ? unlabelled : $"{pv.Name} carries the label of another device, {label.PvUuid}");
        }
        var end = known.ExtentStartBytes + (known.ExtentCount * extentSizeBytes);
        if (size < end)
        {
            return (null,
                $"{pv.Name} has {size} bytes, but its extents end at {end}: " +
                $"{(end - size + extentSizeBytes - 1) / extentSizeBytes} extents are missing. Restore its previous size");
        }
        if (PvLayout.For(size, pv.SectorSize, options, out _) is not { Second: { } second } layout
            || layout.ExtentCount <= known.ExtentCount)
        {
            return (null, null);
        }
        if (label.MetadataAreas is not [var one, var two] || one != layout.First || known.ExtentStartBytes != layout.ExtentStartBytes || label.BootLoaderAreas.Length > 0)
        {
            return (null, $"{pv.Name} does not have oVirt's layout; enlarge it with pvresize while no node runs");
        }
        if (two != second && second.OffsetBytes < two.OffsetBytes + two.SizeBytes)
        {
            // Writing the new area would overwrite the copy that the label still points to.
            return (null,
                $"{pv.Name} did not grow enough: the new location of its metadata area would overlap the current one at byte " +
                $"{two.OffsetBytes}. Make it at least {two.SizeBytes} bytes larger than it was");
        }
        return (new GrownPhysicalVolume(pv, label, one, second, new PvExtents(size, layout.ExtentStartBytes, layout.ExtentCount)), null);
    }

    /// <summary>Writes the new metadata area and the label, but commits nothing. Idempotent.</summary>
    /// <param name="current">The current text, including its closing NUL; empty if the device's areas are ignored.</param>
    /// <returns>False if the guard rejected a write.</returns>
    public async ValueTask<bool> WriteAsync(IWriteGuard guard, ReadOnlyMemory<byte> current)
    {
        if (label.MetadataAreas[1] == second)
        {
            return true;
        }
        var at = new MetadataRing(second.SizeBytes, pv.SectorSize).FirstBytes;
        var location = current.IsEmpty ? new TextLocation(OffsetBytes: 0, SizeBytes: 0, Crc: 0, Flags: 1)
            : new TextLocation(at, current.Length, LvmCrc.Compute(current.Span), 0);
        if (!current.IsEmpty)
        {
            var text = DiskMemory.Allocate((current.Length + HeaderBytes - 1) / HeaderBytes * HeaderBytes);
            current.CopyTo(text);
            if (!await MetadataWriter.TryWriteAsync(guard, pv, second.OffsetBytes + at, text))
            {
                return false;
            }
            await pv.FlushAsync();
        }
        var header = DiskMemory.Allocate(HeaderBytes);
        new MdaHeader(second.OffsetBytes, second.SizeBytes, location, default).Format(header.Span);
        if (!await MetadataWriter.TryWriteAsync(guard, pv, second.OffsetBytes, header))
        {
            return false;
        }
        // The new area must be durable before the label points to it, or a crash would lose a copy.
        await pv.FlushAsync();
        var head = DiskMemory.Allocate(Math.Max(HeaderBytes, pv.SectorSize));
        await pv.ReadAsync(0, head);
        (label with { DeviceSizeBytes = Extents.DeviceBytes, MetadataAreas = [first, second] }).Format(head.Span[((int)label.Sector * PvLabel.SectorBytes)..]);
        // Write a single sector, so that the label changes atomically.
        var sector = (int)label.Sector * PvLabel.SectorBytes / pv.SectorSize * pv.SectorSize;
        if (!await MetadataWriter.TryWriteAsync(guard, pv, sector, head.Slice(sector, pv.SectorSize)))
        {
            return false;
        }
        await pv.FlushAsync();
        return true;
    }
}

using OvirtSpm.LvmMetadata.OnDisk;

namespace OvirtSpm.Storage.Block.Repair;

/// <summary>Rewrites the metadata copies that differ from the source. The version stays the same, so the journal remains valid.</summary>
static class CopyRepair
{
    public static async Task RunAsync(PatchedLun lun, MetadataSource source)
    {
        var copies = (await lun.ReadGroupAsync()).Copies;
        var intact = copies.Where(copy => copy.State is CopyState.Current && copy.Version == source.Group.Version).ToList();
        byte[] text = [.. intact is [var model, ..] ? model.Text.Span : MetadataArchive.TextOf(source.Group), 0];
        foreach (var copy in copies.Except(intact).Where(copy => copy.State is not CopyState.Ignored))
        {
            var (area, ring) =
                (new DiskArea(copy.AreaOffsetBytes, copy.AreaSizeBytes), new MetadataRing(copy.AreaSizeBytes, lun.SectorSize));
            if (!LabelRepair.Fits(area, lun) || text.Length > ring.MaxTextBytes)
            {
                throw Refusal.Damaged($"{lun.Path}: the metadata area at byte {area.OffsetBytes} is beyond the end of the device, or too "
                    + "small. Nothing was written. If the LUN was shrunk, restore its previous size.");
            }
            // R49: keep the new text clear of the source text, which an interrupted repair will need again.
            var isSourceAtFront = source.Text?.OffsetBytes - area.OffsetBytes is >= 0 and var at && at < 2 * ring.MaxTextBytes;
            var offset = ring.FirstBytes + (isSourceAtFront ? 4 * ring.MaxTextBytes : 0);
            var padded = new byte[CowSizes.RoundUp(text.Length, ring.Alignment)];
            text.CopyTo(padded, 0);
            await lun.Metadata.WriteAsync(area.OffsetBytes + offset, padded);
            await WriteHeaderAsync(lun, area, new TextLocation(offset, text.Length, LvmCrc.Compute(text), 0));
        }
    }

    public static ValueTask WriteHeaderAsync(PatchedLun lun, DiskArea area, TextLocation text)
    {
        var sector = new byte[lun.SectorSize];
        new MdaHeader(area.OffsetBytes, area.SizeBytes, text, default).Format(sector);
        return lun.Metadata.WriteAsync(area.OffsetBytes, sector);
    }
}

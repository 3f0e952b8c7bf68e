namespace OvirtSpm.Formats.SpmVolume;

/// <summary>Formats an empty LV as the <c>spm</c> volume.</summary>
public static class SpmVolumeCreation
{
    /// <summary>
    /// Returns the writes that format the volume, each of which must be durable before the next: zeroed host records, an empty map for
    /// every host id, the second superblock, and the first.
    /// </summary>
    /// <remarks>
    /// The superblock comes last, so a reader that finds it can rely on the rest. Every host id gets a map, because R11 treats a missing
    /// map as listing every volume. The caller must zero the rest of the LV, including the journal.
    /// </remarks>
    public static IEnumerable<SectorWrite> Writes(Superblock superblock)
    {
        var layout = superblock.Layout;
        yield return new SectorWrite(layout.HostRecordsFirst.OffsetBytes, new byte[layout.HostRecordBytes]);
        yield return new SectorWrite(layout.HostRecordsSecond.OffsetBytes, new byte[layout.HostRecordBytes]);

        var maps = new byte[layout.ActivationMapBytes];
        for (var host = 1; host <= SpmLayout.Hosts; host++)
        {
            for (var part = 0; part < layout.MapParts; part++)
            {
                var at = (int)(layout.MapOffsetBytes(host, part) - layout.ActivationMaps.OffsetBytes);
                ActivationSector.Unused(layout.SectorSize, superblock.Pool, host, part).Format(maps.AsSpan(at, layout.SectorSize));
            }
        }

        yield return new SectorWrite(layout.ActivationMaps.OffsetBytes, maps);

        var sector = new byte[layout.SectorSize];
        superblock.Format(sector);
        yield return new SectorWrite(SpmLayout.SuperblockCopyOffsetBytes, sector);
        yield return new SectorWrite(SpmLayout.SuperblockOffsetBytes, sector);
    }
}

using OvirtSpm.LvmMetadata.Model;
using OvirtSpm.LvmMetadata.OnDisk;

namespace OvirtSpm.LvmMetadata.Store;

/// <summary>R6b: points the headers back to an intact text that they have lost.</summary>
public static class LostHeaders
{
    /// <param name="read">The current state of the metadata areas.</param>
    /// <param name="text">The text to restore. It is used only if its checksum, group and version match.</param>
    /// <returns>
    /// Null on success, <see cref="string.Empty"/> if no intact copy of the text exists, and otherwise the guard's objection.
    /// </returns>
    /// <exception cref="IOException">A device failed, and a header write may still land. The call can be repeated.</exception>
    public static async ValueTask<string?> RestoreAsync(
        IReadOnlyList<IPvArea> pvs, VolumeGroupRead read, NamedText text, LvmUuid group, IWriteGuard guard)
    {
        var copies = MetadataCopy.From(pvs, read);
        var whole = new List<(MetadataCopy Copy, TextLocation At)>();
        for (var i = 0; i < Math.Min(copies.Count, text.Places.Count); i++)
        {
            var at = new TextLocation(text.Places[i], text.SizeBytes, text.Checksum, 0);
            if (await ReadAsync(copies[i], at, text.Version, group) is not null)
            {
                whole.Add((copies[i], at));
            }
        }
        if (whole.Count == 0)
        {
            return "";
        }
        // R25: reread the lease immediately before writing a header.
        if (await guard.ConfirmAsync() is { } objection)
        {
            return objection;
        }
        foreach (var (copy, at) in whole)
        {
            var header = await MetadataWriter.HeaderSectorAsync(copy, at, DiskMemory.Allocate(copy.HeaderWriteBytes));
            // R2: write the headers one at a time, and check the deadline before each.
            if (!await MetadataWriter.TryWriteAsync(guard, copy.Pv, copy.Area.OffsetBytes, header))
            {
                return "the lease's deadline passed";
            }
            await copy.Pv.FlushAsync();
        }
        return null;
    }

    /// <summary>Reads a text at the positions that the journal records, without writing anything.</summary>
    /// <returns>Null if no area has an intact copy.</returns>
    public static async ValueTask<VolumeGroup?> FindAsync(IReadOnlyList<IPvArea> pvs, VolumeGroupRead read, NamedText text, LvmUuid group)
    {
        VolumeGroup? found = null;
        foreach (var (copy, place) in MetadataCopy.From(pvs, read).Zip(text.Places))
        {
            found ??= await ReadAsync(copy, new TextLocation(place, text.SizeBytes, text.Checksum, 0), text.Version, group);
        }
        return found;
    }

    private static async ValueTask<VolumeGroup?> ReadAsync(MetadataCopy copy, TextLocation at, MetadataVersion version, LvmUuid group)
    {
        if (at.OffsetBytes < copy.Ring.FirstBytes || at.SizeBytes <= 0 || at.OffsetBytes > copy.Ring.LastBytes - at.SizeBytes || at.SizeBytes > copy.Ring.MaxTextBytes)
        {
            return null;
        }
        var bytes = await CopyReader.ReadTextAsync(copy.Pv, copy.Area, at);
        return LvmCrc.Compute(bytes.Span) == at.Crc && VolumeGroup.TryParse(bytes, out var found) is null
            && found!.Uuid == group && found.Version == version && found.HasTripwire ? found : null;
    }
}

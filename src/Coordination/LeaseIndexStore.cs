namespace OvirtSpm.Coordination;

/// <summary>The index of named leases on the LUN. Any host reads it; only the SPM writes it.</summary>
static class LeaseIndexStore
{
    public static async Task<XleasesIndex> ReadAsync(IControlArea controlArea)
    {
        var bytes = new byte[XleasesLayout.IndexBytes];
        await controlArea.ExternalLeases.ReadAsync(XleasesLayout.IndexOffsetBytes, bytes);
        return XleasesIndex.Read(bytes, controlArea.Lockspace);
    }

    /// <summary>Rewrites the whole index with the updating flag set, then clears the flag with a single-sector write.</summary>
    /// <remarks>A crash in between leaves an index that every reader, oVirt's too, refuses until it is rebuilt.</remarks>
    public static async Task WriteWholeAsync(ILeaseArea area, string lockspace, DateTimeOffset now, IReadOnlyDictionary<int, XleasesRecord> records)
    {
        var image = XleasesIndex.Build(lockspace, now.ToUnixTimeSeconds(), records);
        await area.WriteAsync(XleasesLayout.IndexOffsetBytes, image.ToArray());
        new XleasesHeader(lockspace, now.ToUnixTimeSeconds(), IsUpdating: false).Format(image);
        await area.WriteAsync(XleasesLayout.IndexOffsetBytes, image.AsMemory(0, area.SectorSize).ToArray());
    }

    /// <summary>Updates one record with a single-sector write.</summary>
    public static async Task WriteRecordAsync(ILeaseArea area, XleasesIndex index, int number, XleasesRecord record)
    {
        var (offset, sector) = index.With(number, record, area.SectorSize);
        await area.WriteAsync(XleasesLayout.IndexOffsetBytes + offset, sector);
    }

    /// <summary>Explains to the user why the index cannot be used, and how to repair it.</summary>
    public static string Explain(XleasesError error) => error switch
    {
        XleasesError.Empty => "the volume 'xleases' has no index; create it from the existing leases with 'spm lease rebuild-index'",
        XleasesError.Updating =>
            "a rewrite of the index did not complete; recreate it from the existing leases with 'spm lease rebuild-index'",
        XleasesError.WrongVersion => "the index has an unsupported version; use the program that wrote it",
        XleasesError.WrongLockspace =>
            "the index belongs to another domain: the LUN was copied, or the storage misdirected a write; " +
            "recreate it with 'spm lease rebuild-index'",
        _ => $"the index is damaged ({error}); recreate it from the existing leases with 'spm lease rebuild-index'",
    };
}

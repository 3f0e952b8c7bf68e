namespace OvirtSpm.Formats.Xleases;

/// <summary>An in-memory copy of the index, with lookup by name and single-record updates.</summary>
public sealed class XleasesIndex
{
    private readonly byte[] bytes;

    private XleasesIndex(byte[] bytes, string lockspace)
    {
        this.bytes = bytes;
        Error = XleasesHeader.TryParse(bytes, lockspace, out _);
    }

    /// <summary>The header's error. Unless it is None, the index must be rebuilt before it is searched or changed.</summary>
    public XleasesError Error { get; }

    /// <param name="bytes">The whole index. The instance keeps this array and modifies it.</param>
    public static XleasesIndex Read(byte[] bytes, string lockspace) => bytes.Length == XleasesLayout.IndexBytes
        ? new(bytes, lockspace)
        : throw new ArgumentException($"the index has {XleasesLayout.IndexBytes} bytes, not {bytes.Length}", nameof(bytes));

    /// <summary>Builds an index with the updating flag set. It becomes valid when that flag is cleared in its first sector.</summary>
    /// <param name="records">The records by number; all others are free.</param>
    public static byte[] Build(string lockspace, long nowSeconds, IReadOnlyDictionary<int, XleasesRecord> records)
    {
        var image = new byte[XleasesLayout.IndexBytes];
        new XleasesHeader(lockspace, nowSeconds, IsUpdating: true).Format(image);
        for (var number = 0; number < XleasesLayout.Records; number++)
        {
            records.GetValueOrDefault(number, XleasesRecord.Free).Format(image.AsSpan(XleasesLayout.RecordOffsetBytes(number)));
        }

        return image;
    }

    public (XleasesError Error, XleasesRecord? Record) this[int number] =>
        (XleasesRecord.TryParse(bytes.AsSpan(XleasesLayout.RecordOffsetBytes(number)), out var record), record);

    /// <returns>The record's number, null when no record has this name.</returns>
    public int? Find(string name)
    {
        for (var number = 0; number < XleasesLayout.Records; number++)
        {
            if (this[number].Record is { IsFree: false } record && record.Name == name)
            {
                return number;
            }
        }

        return null;
    }

    /// <returns>The first free record among the first <paramref name="capacity"/>; null if all are taken or invalid.</returns>
    public int? FindFree(int capacity)
    {
        for (var number = 0; number < capacity; number++)
        {
            if (this[number].Record is { IsFree: true })
            {
                return number;
            }
        }

        return null;
    }

    /// <summary>Updates a record in memory, and returns the single sector to write.</summary>
    /// <returns>The sector and its offset from the start of the index.</returns>
    public (int OffsetBytes, byte[] Sector) With(int number, XleasesRecord record, int sectorSize)
    {
        var at = XleasesLayout.RecordOffsetBytes(number);
        record.Format(bytes.AsSpan(at));
        var start = at / sectorSize * sectorSize;
        return (start, bytes[start..(start + sectorSize)]);
    }
}

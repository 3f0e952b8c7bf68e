using System.IO.Compression;

namespace OvirtSpm.Guests.Records;

/// <summary>H33: a guest's definition and firmware state at the time of a snapshot.</summary>
/// <param name="Archive">A <see cref="Store.GuestArchive"/>, compressed with gzip.</param>
sealed record StoredSnapshot(SnapshotEntry Entry, byte[] Archive)
{
    /// <summary>In Base64, this is half of a record, so that a save of the firmware state still fits.</summary>
    public const int TotalBytes = GuestRecord.HalfBytes / 2 / 4 * 3;

    public static StoredSnapshot Of(SnapshotEntry entry, byte[] archive)
    {
        using var packed = new MemoryStream();
        using (var packer = new GZipStream(packed, CompressionLevel.Optimal))
        {
            packer.Write(archive);
        }
        return new(entry, packed.ToArray());
    }

    public byte[] Unpack()
    {
        using var packed = new GZipStream(new MemoryStream(Archive), CompressionMode.Decompress);
        using var plain = new MemoryStream();
        packed.CopyTo(plain);
        return plain.ToArray();
    }
}

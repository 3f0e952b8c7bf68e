using System.IO.Compression;

namespace OvirtSpm.Formats.Qcow2;

/// <summary>Checks that all of the disk's data is within the file. QEMU silently reads a truncated part as zeros.</summary>
/// <remarks>
/// <see cref="Qcow2End"/> counts whole clusters, but a valid file may end in mid-cluster, after a table, a compressed cluster or a
/// subcluster. This check therefore uses exact byte ranges.
/// </remarks>
static class Qcow2Whole
{
    const int Sector = 512;

    /// <exception cref="Qcow2Refused">The file is truncated or its tables are invalid.</exception>
    public static async ValueTask CheckAsync(Qcow2Image image, IImageArea area)
    {
        await Qcow2End.FindAsync(area);
        var last = (Offset: 0L, Bytes: 0L);
        // A compressed cluster's length is stored in sectors, and it may use only one byte of the last.
        await foreach (var extent in Qcow2Map.ReadAsync(image, (at, bytes) =>
        {
            Need(at, Math.Max(1, bytes - Sector + 1));
            last = at + bytes > image.SizeBytes ? (at, image.SizeBytes - at) : last;
        }))
        {
            if (extent is { Kind: MapKind.Data, Offset: { } at })
            {
                Need(at, extent.Length);
            }
        }
        if (last.Bytes > 0 && image.Header.Compression == Qcow2Compression.Zlib && !await IsClusterAsync(image, last.Offset, (int)last.Bytes))
        {
            throw Missing(last.Offset, last.Bytes);
        }

        void Need(long at, long bytes)
        {
            if (at > image.SizeBytes - bytes)
            {
                throw Missing(at, bytes);
            }
        }

        Qcow2Refused Missing(long at, long bytes) =>
            new(Qcow2Fault.Truncated, $"disk data, at least {bytes} bytes at {at}, would be beyond its end at {image.SizeBytes}");
    }

    /// <summary>
    /// Whether the bytes inflate to a full cluster. QEMU would pad a truncated zlib cluster with zeros and accept the result; a truncated
    /// zstd cluster it rejects by itself.
    /// </summary>
    static async ValueTask<bool> IsClusterAsync(Qcow2Image image, long offset, int bytes)
    {
        var packed = new byte[bytes];
        await image.Source.ReadAsync(offset, packed);
        try
        {
            using var unpacking = new DeflateStream(new MemoryStream(packed), CompressionMode.Decompress);
            return unpacking.ReadAtLeast(new byte[image.Header.ClusterBytes], image.Header.ClusterBytes, throwOnEndOfStream: false) == image.Header.ClusterBytes;
        }
        catch (InvalidDataException)
        {
            return false;
        }
    }
}

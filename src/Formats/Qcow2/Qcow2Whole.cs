using System.IO.Compression;

namespace OvirtSpm.Formats.Qcow2;

/// <summary>Is all that the disk reads inside the file? QEMU reads what was cut off as zeros, and says nothing.</summary>
/// <remarks>
/// <see cref="Qcow2End"/> counts whole clusters, and the last one of a good file need not be whole: tables, compressed clusters and
/// sub-clusters end where they end. So here each place counts with the bytes that it has.
/// </remarks>
static class Qcow2Whole
{
    const int Sector = 512;

    /// <exception cref="Qcow2Refused">A part is missing, or the tables cannot be believed.</exception>
    public static async ValueTask CheckAsync(Qcow2Image image, IImageArea area)
    {
        await Qcow2End.FindAsync(area);
        var last = (Offset: 0L, Bytes: 0L);
        // Told in sectors: of the last one a single byte may be all that it needs.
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

    /// <summary>QEMU unpacks zeros behind the end of the file, too, and takes what comes of it. A zstd cluster it refuses.</summary>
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

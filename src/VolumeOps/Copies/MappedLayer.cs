using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.VolumeOps.Copies;

/// <summary>One image of a chain, with its allocation map.</summary>
class MappedLayer(IImageFile file)
{
    /// <summary>Bounds the memory for the map of a fragmented image, at 40 bytes for each extent.</summary>
    const int MaxExtents = 1 << 20;

    const int SectorBytes = 512;

    static readonly Comparer<MapExtent> ByStart = Comparer<MapExtent>.Create((one, other) => one.Start.CompareTo(other.Start));

    public IImageFile File { get; set; } = file;

    public long SizeBytes { get; protected set; }

    protected List<MapExtent> Map { get; } = [];

    /// <param name="runs">The data and holes of the image; null if they are unknown.</param>
    public static MappedLayer OfRaw(IImageFile file, long sizeBytes, IReadOnlyList<DiskRun>? runs)
    {
        var layer = new MappedLayer(file) { SizeBytes = sizeBytes };
        foreach (var run in runs ?? [new(0, sizeBytes, Zero: false)])
        {
            layer.Map.Add(new MapExtent(run.Start, run.Length, run.Zero ? MapKind.Zero : MapKind.Data, run.Start));
        }
        return layer;
    }

    /// <returns>Null if the image is left to QEMU: it is compressed, encrypted, damaged or extremely fragmented.</returns>
    public static async Task<MappedLayer?> TryOfQcow2Async(IImageFile file)
    {
        try
        {
            var image = await Qcow2Image.OpenAsync(file);
            var header = image.Header;
            if (header is not { Encryption: Qcow2Encryption.None, HasDataFile: false, IsCorrupt: false }
                || header.VirtualSizeBytes % SectorBytes != 0)
            {
                return null;
            }
            var layer = new MappedLayer(file) { SizeBytes = header.VirtualSizeBytes };
            await foreach (var extent in Qcow2Map.ReadAsync(image))
            {
                var isCutOff = extent.Kind == MapKind.Data && extent.Offset > file.SizeBytes - extent.Length;
                if (isCutOff || extent.Kind == MapKind.Compressed || layer.Map.Count == MaxExtents)
                {
                    return null;
                }
                layer.Map.Add(extent);
            }
            return layer;
        }
        catch (Qcow2Refused)
        {
            return null;
        }
    }

    public MapExtent ExtentAt(long offsetBytes)
    {
        var index = Map.BinarySearch(new MapExtent(offsetBytes, 0, default, null), ByStart);
        return Map[index < 0 ? ~index - 1 : index];
    }

    /// <returns>Where the file stores this byte of the disk; null unless it is stored as plain data.</returns>
    public long? PlaceOf(long offsetBytes) =>
        ExtentAt(offsetBytes) is { Kind: MapKind.Data } extent ? extent.Offset + offsetBytes - extent.Start : null;

    /// <summary>Reads from one compressed extent. Only a subclass can put such an extent into its map.</summary>
    public virtual ValueTask ReadCompressedAsync(long offsetBytes, Memory<byte> buffer) =>
        throw new InvalidOperationException("this layer has no compressed extents");
}

using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.Guests.Backups;

/// <summary>Reads a chain of qcow2 files as one disk. Backing file names in the headers are ignored.</summary>
sealed class LayeredDisk : IImageFile
{
    static readonly Comparer<MapExtent> ByStart = Comparer<MapExtent>.Create((one, other) => one.Start.CompareTo(other.Start));

    /// <summary>The files and their allocation maps, top layer first.</summary>
    readonly List<(IImageFile File, List<MapExtent> Map)> layers = [];

    public long SizeBytes { get; private set; }

    public bool HasChanged => layers.Exists(layer => layer.File.HasChanged);

    /// <summary>Adds a file as the new top layer, and takes ownership of it.</summary>
    public async Task AddAsync(string name, IImageFile file)
    {
        layers.Insert(0, (file, []));
        try
        {
            var image = await Qcow2Image.OpenAsync(file);
            SizeBytes = image.Header.VirtualSizeBytes;
            await foreach (var extent in Qcow2Map.ReadAsync(image))
            {
                layers[0].Map.Add(extent.Kind != MapKind.Compressed ? extent : throw Refusal.Unsupported(
                    $"{name} is compressed; this program never writes compressed backups."));
            }
        }
        catch (Qcow2Refused refused)
        {
            throw Refusal.Damaged($"{name}: {refused.Message}. Replace it from a copy, or delete it to start a new chain.");
        }
    }

    public async ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer)
    {
        while (buffer.Length > 0)
        {
            var (file, at, end) = Locate(offsetBytes);
            var piece = buffer[..(int)Math.Min(buffer.Length, end - offsetBytes)];
            piece.Span.Clear();
            await (file?.ReadAsync(at, piece) ?? ValueTask.CompletedTask);
            offsetBytes += piece.Length;
            buffer = buffer[piece.Length..];
        }
    }

    public (bool IsData, long EndBytes) RunAt(long offsetBytes)
    {
        var (file, _, end) = Locate(offsetBytes);
        return (file is not null, end);
    }

    public void Dispose() => layers.ForEach(layer => layer.File.Dispose());

    /// <returns>The file and offset that hold the data, or a null file for zeros; and the disk offset at which this run ends.</returns>
    (IImageFile? File, long FileOffset, long End) Locate(long offsetBytes)
    {
        var end = SizeBytes;
        // An older layer may have a smaller virtual size.
        foreach (var (file, map) in layers.TakeWhile(layer => layer.Map is [.., var last] && offsetBytes < last.Start + last.Length))
        {
            var index = map.BinarySearch(new MapExtent(offsetBytes, 0, default, null), ByStart);
            var extent = map[index < 0 ? ~index - 1 : index];
            end = Math.Min(end, extent.Start + extent.Length);
            if (extent.Kind != MapKind.Unallocated)
            {
                return extent.Kind == MapKind.Zero ? (null, 0, end) : (file, extent.Offset!.Value + offsetBytes - extent.Start, end);
            }
        }
        return (null, 0, end);
    }
}

using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.VolumeOps.Copies;

/// <summary>Reads a chain of images as one disk. Backing file names in the headers are ignored.</summary>
class LayeredImage : IImageFile
{
    public long SizeBytes => Layers[0].SizeBytes;

    public bool HasChanged => Layers.Exists(layer => layer.File.HasChanged);

    /// <summary>The top layer is first. The image owns their files.</summary>
    public List<MappedLayer> Layers { get; } = [];

    public Task VerifyAsync() => Layers[0].File.VerifyAsync();

    /// <remarks>Even after a failure, this returns only when no read is in flight.</remarks>
    public async ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(buffer.Length, Math.Max(0, SizeBytes - offsetBytes));
        List<Task> reads = [];
        while (buffer.Length > 0)
        {
            var (layer, end) = Locate(offsetBytes);
            var piece = buffer[..(int)Math.Min(buffer.Length, end - offsetBytes)];
            if (layer is null)
            {
                piece.Span.Clear();
            }
            else
            {
                reads.Add(ReadAsync(layer, offsetBytes, piece));
            }
            offsetBytes += piece.Length;
            buffer = buffer[piece.Length..];
        }
        await Task.WhenAll(reads);
    }

    public (bool IsData, long EndBytes) RunAt(long offsetBytes)
    {
        var (layer, end) = Locate(offsetBytes);
        return (layer is not null, end);
    }

    public void Dispose() => Layers.ForEach(layer => layer.File.Dispose());

    /// <summary>A file reports its errors synchronously. They must not end the loop while other reads are in flight.</summary>
    static async Task ReadAsync(MappedLayer layer, long offsetBytes, Memory<byte> buffer) => await layer.ReadAsync(offsetBytes, buffer);

    /// <returns>The layer that holds the data, or null for zeros; and the disk offset at which this run ends.</returns>
    public (MappedLayer? Layer, long End) Locate(long offsetBytes)
    {
        var end = SizeBytes;
        foreach (var layer in Layers)
        {
            // A lower layer may have a smaller virtual size.
            if (offsetBytes >= layer.SizeBytes)
            {
                break;
            }
            var extent = layer.ExtentAt(offsetBytes);
            end = Math.Min(end, extent.Start + extent.Length);
            if (extent.Kind != MapKind.Unallocated)
            {
                return (extent.Kind == MapKind.Zero ? null : layer, end);
            }
        }
        return (null, end);
    }
}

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

    public ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer) =>
        new(ReadAsync(new DiskPiece([new(offsetBytes, buffer.Length, Zero: false)], buffer)));

    /// <summary>A layer's file is asked for its parts together. Those that follow each other in it take only one read.</summary>
    /// <remarks>Even after a failure, this returns only when no read is in flight.</remarks>
    public async Task ReadAsync(DiskPiece piece)
    {
        List<LayerRead> reads = [];
        var filled = 0;
        foreach (var run in piece.Runs.Where(run => !run.Zero))
        {
            ArgumentOutOfRangeException.ThrowIfGreaterThan(run.Length, Math.Max(0, SizeBytes - run.Start));
            for (var at = run.Start; at < run.End;)
            {
                var (layer, end) = Locate(at);
                var length = (int)(Math.Min(run.End, end) - at);
                var place = layer?.PlaceOf(at);
                if (place is not null && reads is [.., { Places.Count: > 0 } last] && last.Layer == layer)
                {
                    reads[^1] = last with { Length = last.Length + length };
                }
                else
                {
                    reads.Add(new LayerRead(layer, at, filled, length, Places: []));
                }
                if (place is not null)
                {
                    reads[^1].Places.Add(new DiskRun(place.Value, length, Zero: false));
                }
                at += length;
                filled += length;
            }
        }
        await Task.WhenAll(reads.Select(read => read.RunAsync(piece.Data)));
    }

    public (bool IsData, long EndBytes) RunAt(long offsetBytes)
    {
        var (layer, end) = Locate(offsetBytes);
        return (layer is not null, end);
    }

    public void Dispose() => Layers.ForEach(layer => layer.File.Dispose());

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

    /// <param name="Layer">Null for zeros.</param>
    /// <param name="OffsetBytes">The position on the disk of the first byte.</param>
    /// <param name="Start">The position in the piece's data.</param>
    /// <param name="Places">Where the layer's file stores the bytes; empty for zeros and for compressed data.</param>
    readonly record struct LayerRead(MappedLayer? Layer, long OffsetBytes, int Start, int Length, List<DiskRun> Places)
    {
        /// <summary>A file reports its errors synchronously. They must not keep the caller from waiting for the other reads.</summary>
        public async Task RunAsync(Memory<byte> data)
        {
            var into = data.Slice(Start, Length);
            if (Layer is null)
            {
                into.Span.Clear();
            }
            else if (Places.Count > 0)
            {
                await Layer.File.ReadAsync(new DiskPiece([.. DiskRuns.Merge(Places)], into));
            }
            else
            {
                await Layer.ReadCompressedAsync(OffsetBytes, into);
            }
        }
    }
}

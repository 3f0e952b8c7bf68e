using OvirtSpm.VolumeOps.Devices;

namespace OvirtSpm.VolumeOps.Copies;

/// <summary>Opens a chain of volumes for reading, directly from their devices.</summary>
static class StoredChain
{
    /// <returns>Null if one of the images is left to QEMU.</returns>
    /// <exception cref="Refusal">A header is invalid or references other files.</exception>
    public static async Task<IRawDisk?> TryOpenAsync(IExtentSpace space, IReadOnlyList<ImageLayer> chain)
    {
        var (image, limit, isOpen) = (new LayeredImage(), new RequestLimit(), false);
        try
        {
            foreach (var layer in chain)
            {
                if (await TryMapAsync(space, layer, limit) is not { } mapped)
                {
                    return null;
                }
                image.Layers.Add(mapped);
            }
            isOpen = true;
            return new RawFileDisk($"volume {chain[0].Volume}", image, image.SizeBytes) { Owner = image, Advice = "" };
        }
        finally
        {
            if (!isOpen)
            {
                image.Dispose();
            }
        }
    }

    /// <summary>Validates a header first: guest-controlled data must not make a tool access this host's files.</summary>
    public static async Task CheckAsync(ImageLayer layer, SegmentTable table)
    {
        if (layer.Format == VolumeFormat.Cow && await VolumeHeader.FaultAsync(new VolumeImage(table), layer.HasParent) is { } fault)
        {
            throw Refusal.Conflict($"the image of volume {layer.Volume} was not opened: {fault}.");
        }
    }

    static async Task<MappedLayer?> TryMapAsync(IExtentSpace space, ImageLayer layer, RequestLimit limit)
    {
        var open = space.Open(layer.Volume);
        MappedLayer? mapped = null;
        try
        {
            var table = SegmentTable.Of(space, layer.Volume, layer.Segments);
            await CheckAsync(layer, table);
            var file = new VolumeImage(table, open) { Limit = limit };
            if (layer.Format == VolumeFormat.Cow)
            {
                return mapped = await MappedLayer.TryOfQcow2Async(file);
            }
            var sizeBytes = Math.Min(layer.SizeBytes, table.AllocatedBytes);
            return mapped = MappedLayer.OfRaw(file, sizeBytes, layer.Runs ?? await space.RunsAsync(layer.Volume, sizeBytes));
        }
        finally
        {
            if (mapped is null)
            {
                open?.Dispose();
            }
        }
    }
}

using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>
/// An image whose upload starts while it is still being unpacked. The volume is completed only after the image is validated.
/// </summary>
/// <param name="File">The file being unpacked. It is only appended to, and a read waits until its bytes have been written.</param>
/// <param name="Extents">Where the parts of the disk are in the file.</param>
sealed record ArrivingImage(long VirtualSizeBytes, IImageArea File, IAsyncEnumerable<MapExtent> Extents)
{
    public static ArrivingImage Raw(IImageArea file, long sizeBytes) =>
        new(sizeBytes, file, new[] { new MapExtent(0, sizeBytes, MapKind.Data, 0) }.ToAsyncEnumerable());

    /// <returns>Null if the image will fail validation.</returns>
    public static async Task<ArrivingImage?> Qcow2Async(IImageArea file)
    {
        try
        {
            var image = await Qcow2Image.OpenAsync(file);
            return image is { Extensions.BackingFile: null, Header: { HasDataFile: false, Encryption: Qcow2Encryption.None } }
                ? new(image.Header.VirtualSizeBytes, file, Qcow2Map.ReadByTableAsync(image)) : null;
        }
        catch (Qcow2Refused)
        {
            return null;
        }
    }
}

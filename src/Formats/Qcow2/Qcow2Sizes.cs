namespace OvirtSpm.Formats.Qcow2;

/// <summary>
/// The virtual sizes recorded in an image. Unlike its other metadata, they are up to date on disk even while a guest runs.
/// </summary>
/// <param name="SnapshotBytes">The sum of the internal snapshots' virtual sizes and saved memory.</param>
public sealed record Qcow2Sizes(long VirtualBytes, long SnapshotBytes)
{
    /// <returns>Null if the image is damaged.</returns>
    public static async Task<Qcow2Sizes?> ReadAsync(IImageArea area)
    {
        try
        {
            var image = await Qcow2Image.OpenAsync(area);
            return new(image.Header.VirtualSizeBytes, await Qcow2Snapshots.ContentBytesAsync(image));
        }
        catch (Qcow2Refused)
        {
            return null;
        }
    }
}

namespace OvirtSpm.Formats.Qcow2;

/// <summary>The sizes that QEMU changes in an image. They are current on the storage while a guest runs.</summary>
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

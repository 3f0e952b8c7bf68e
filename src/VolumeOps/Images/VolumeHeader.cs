using OvirtSpm.Formats.Qcow2;
using OvirtSpm.VolumeOps.Devices;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>Reads the header of a cow volume on the LUN, before any program opens its image.</summary>
/// <remarks>
/// A header can name other files, and QEMU opens them with the rights of the user who runs it. A guest that took over its QEMU writes any
/// header; so does the other end of a move.
/// </remarks>
static class VolumeHeader
{
    /// <returns>Why its image may not be opened: a clause about "it", and what to do. Null when it may, and for a raw volume.</returns>
    /// <exception cref="IOException">The storage failed.</exception>
    public static async ValueTask<string?> FaultAsync(SegmentTable table, VolumeInfo volume) => volume.Slot is { Format: VolumeFormat.Cow }
        ? await FaultAsync(new VolumeImage(table), volume.Parent != Guid.Empty)
        : null;

    /// <param name="image">Of a cow volume.</param>
    /// <param name="hasParent">By the volume's slot. An image without one is opened alone, and QEMU would follow the name that its header has.</param>
    public static async ValueTask<string?> FaultAsync(IImageArea image, bool hasParent)
    {
        try
        {
            var opened = await Qcow2Image.OpenAsync(image);
            return opened switch
            {
                { Header.HasDataFile: true } =>
                    $"its header refers to an external data file{Named(opened.Extensions.DataFile)}, which pool volumes never have. " +
                    $"{Origin}",
                { Extensions.BackingFile: { } below } when !hasParent =>
                    $"its header names the backing file '{below}', but the volume has no parent. {Origin}",
                { Extensions.BackingFile: { } below } when !BackingName.IsVolume(below) =>
                    $"its header names the backing file '{below}', which is not a volume. {Origin}",
                _ => null,
            };
        }
        catch (Qcow2Refused gone) when (gone.Fault == Qcow2Fault.NotQcow2)
        {
            return "its qcow2 header has been overwritten with other data. A program may have opened it as a raw disk and written to it. " +
                "Restore it from a backup";
        }
        catch (Qcow2Refused refused)
        {
            return $"its header is damaged: {refused.Message}. Restore it from a backup";
        }
    }

    /// <summary>QEMU reads what lies beyond the end of a volume as zeros, without an error.</summary>
    /// <returns>Null unless the image ends beyond its volume. For one that is being written, the size may merely be outdated.</returns>
    public static async ValueTask<string?> TruncationAsync(IImageArea image, VolumeSlot? slot)
    {
        const string Advice = "Restore the disk from a backup or, on a LUN, restore metadata that has all of its extents";
        try
        {
            if (slot?.Format == VolumeFormat.Cow)
            {
                await Qcow2End.FindAsync(image);
            }
            // oVirt's ISO images and OVF stores are shorter than their recorded capacity.
            return slot is { Format: VolumeFormat.Raw, DiskType: "DATA" } && CowSizes.RoundCapacity(image.SizeBytes) < slot.CapacityBytes
                ? $"its image ends beyond the volume: it has {image.SizeBytes} of {slot.CapacityBytes} bytes. {Advice}" : null;
        }
        catch (Qcow2Refused refused)
        {
            return refused.Fault == Qcow2Fault.Truncated ? $"its image ends beyond the volume: {refused.Message}. {Advice}" : null;
        }
    }

    const string Origin =
        "The header was written by a guest, or by the pool that the volume came from. Nothing is opened: " +
        "restore the volume from a backup, or delete it";

    static string Named(string? file) => file is null ? "" : $", '{file}'";
}

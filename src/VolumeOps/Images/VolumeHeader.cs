using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>Validates the header of a qcow2 volume before any program opens the image.</summary>
/// <remarks>
/// A header can name other files, which QEMU opens with its user's privileges. Headers are untrusted: a guest that has compromised its QEMU
/// can write any header, and so can the source of a move.
/// </remarks>
static class VolumeHeader
{
    /// <returns>Why the image must not be opened, with advice, as a clause for an error message. Null if it is safe, or raw.</returns>
    /// <exception cref="IOException">The storage failed.</exception>
    /// <param name="find">Looks up a volume in the pool's record.</param>
    public static async ValueTask<string?> FaultAsync(IImageArea image, VolumeInfo volume, Func<Guid, VolumeInfo?> find)
    {
        if (volume.Slot is not { Format: VolumeFormat.Cow })
        {
            return null;
        }
        return await FaultAsync(image, volume.Parent != Guid.Empty, header =>
            BackingRecord.Fault(header, volume, find) is { } fault ? $"{fault}. {BackingRecord.Advice(volume.Uuid)}" : null);
    }

    /// <param name="image">The contents of a qcow2 volume.</param>
    /// <param name="hasParent">
    /// Whether the slot records a parent. If not, QEMU gets no explicit backing node, and would follow the name in the header.
    /// </param>
    /// <param name="compare">Compares a well-formed header with the record. Not needed by tools that are given the whole chain.</param>
    public static async ValueTask<string?> FaultAsync(IImageArea image, bool hasParent, Func<Qcow2Extensions, string?>? compare = null)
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
                _ => compare?.Invoke(opened.Extensions),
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

    /// <summary>Finds what QEMU refuses in an image that is safe to open. Only the checks report it, so that it can be copied.</summary>
    public static async ValueTask<string?> QemuRefusalAsync(IImageArea image, VolumeInfo volume, Func<Guid, VolumeInfo?> find)
    {
        if (volume.Slot?.Format != VolumeFormat.Cow)
        {
            return null;
        }
        try
        {
            var opened = await Qcow2Image.OpenAsync(image);
            opened.CheckLayout();
            if (opened.Extensions.BackingFile is { } name && BackingName.VolumeOf(name) is { } below && find(below)?.Slot is { } parent
                && BackingRecord.FormatFault(opened.Extensions, parent.Format) is { } fault)
            {
                return $"{fault}. {BackingRecord.Advice(volume.Uuid)}";
            }
            if (opened.Header.Encryption != Qcow2Encryption.None && opened.Extensions.LuksHeader is null)
            {
                return "its header claims an encryption that QEMU cannot open. Restore it from a backup";
            }
            return !opened.Header.IsCorrupt ? null
                : "QEMU has marked its image as corrupt, and opens it only for reading. Restore the disk from a backup, or copy what "
                    + $"is readable with 'spm volume create --from {volume.Name}'";
        }
        catch (Qcow2Refused refused)
        {
            return $"its header is damaged: {refused.Message}. Restore it from a backup";
        }
    }

    /// <summary>Detects a truncated image. QEMU would not: it silently reads zeros beyond the end of a volume.</summary>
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

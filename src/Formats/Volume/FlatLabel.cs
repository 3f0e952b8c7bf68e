using System.Globalization;
using OvirtSpm.Formats.Domain;
using OvirtSpm.Formats.Qcow2;
using OvirtSpm.Formats.Sizes;

namespace OvirtSpm.Formats.Volume;

/// <summary>
/// The slot key that marks a flat volume, which is never part of a chain. Another manager's QEMU resizes its image and keeps snapshots
/// inside it.
/// </summary>
/// <remarks>
/// The key has the form <c>SPM_FLAT=0000021474836480</c>. Its value is the sum of the internal snapshots' virtual sizes and saved memory,
/// at a fixed width so that an update always fits.
/// </remarks>
public static class FlatLabel
{
    private const string Key = "SPM_FLAT";

    public static bool IsFlat(this VolumeSlot slot) => slot.Other(Key) is not null;

    public static bool IsFlatCow(this VolumeSlot? slot) => slot is { Format: VolumeFormat.Cow } && slot.IsFlat();

    public static VolumeSlot AsFlat(this VolumeSlot slot, long snapshotBytes = 0) =>
        slot.WithOther(Key, Math.Min(snapshotBytes, DomainLimits.LargestDiskBytes).ToString("D16", CultureInfo.InvariantCulture));

    /// <summary>The most guest data that the image can hold: its disk, and each internal snapshot in full.</summary>
    public static long ContentBytes(this VolumeSlot slot) =>
        long.TryParse(slot.Other(Key), NumberStyles.None, CultureInfo.InvariantCulture, out var snapshotBytes)
            ? slot.CapacityBytes + Math.Min(snapshotBytes, Math.Max(0, DomainLimits.LargestDiskBytes - slot.CapacityBytes))
            : slot.CapacityBytes;

    /// <summary>
    /// Updates a flat volume's slot to the sizes read from its image, if they are valid. A rollback can make the disk smaller.
    /// </summary>
    public static VolumeSlot WithSizes(this VolumeSlot slot, Qcow2Sizes? image) =>
        image is { VirtualBytes: > 0 and <= DomainLimits.LargestDiskBytes }
            ? slot.AsFlat(image.SnapshotBytes) with { CapacityBytes = CowSizes.RoundCapacity(image.VirtualBytes, isFlat: true) } : slot;
}

using System.Globalization;
using OvirtSpm.Formats.Domain;
using OvirtSpm.Formats.Qcow2;
using OvirtSpm.Formats.Sizes;

namespace OvirtSpm.Formats.Volume;

/// <summary>A flat volume is never part of a chain. Its manager's QEMU resizes the image and keeps snapshots inside it.</summary>
/// <remarks><code>
/// SPM_FLAT=0000021474836480    the sum of the virtual sizes of its internal snapshots; fixed width, so that an update always fits
/// </code></remarks>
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

    /// <summary>The record of a flat volume whose image has these sizes. A rollback can make the disk smaller.</summary>
    public static VolumeSlot Following(this VolumeSlot slot, Qcow2Sizes? image) =>
        image is { VirtualBytes: > 0 and <= DomainLimits.LargestDiskBytes }
            ? slot.AsFlat(image.SnapshotBytes) with { CapacityBytes = CowSizes.RoundCapacity(image.VirtualBytes, isFlat: true) } : slot;
}

using OvirtSpm.Formats.Domain;

namespace OvirtSpm.Formats.Sizes;

/// <summary>Size rules for a volume's LV. All sizes are in bytes, and LV sizes are whole extents.</summary>
/// <remarks>
/// <code>
/// capacity GiB    1      2     10    22     100   8192
/// maximum GiB     1.125  2.25  11    24.25  110   9011.25      (measured with oVirt's own code)
/// 5 GiB required: leaf 7.5 GiB with a chunk of 2.5 GiB, internal 5 GiB
/// </code>
/// </remarks>
public static class CowSizes
{
    /// <summary>Capacities are multiples of this, except those of flat volumes.</summary>
    public const long CapacityGranularityBytes = 4096;

    /// <summary>Beyond this the arithmetic below could overflow; far above any limit in use.</summary>
    public const long LargestCapacityBytes = 1L << 58;

    private const int SectorBytes = 512;
    private const int FragmentationFactor = 16;
    private const long LargestFragmentationBytes = 8L << 40;

    /// <summary>The nominal size, which holds any unfragmented image: capacity × 1.1, for tables and bitmaps, in whole extents.</summary>
    public static long MaximumBytes(long capacityBytes, long extentBytes = DomainLimits.ExtentBytes)
    {
        var capacity = Checked(capacityBytes);
        return RoundUp(capacity + (capacity / 10) + (capacity % 10 == 0 ? 0 : 1), extentBytes);
    }

    /// <summary>R45: how far a fragmented image may grow. The limit keeps a single guest from taking the whole pool.</summary>
    /// <param name="nominalBytes">See <see cref="MaximumBytes"/>.</param>
    public static long LimitBytes(long nominalBytes) =>
        Math.Min(nominalBytes * FragmentationFactor, nominalBytes + LargestFragmentationBytes);

    /// <summary>The size to reduce a volume to (or to copy it into) when its content needs <paramref name="requiredBytes"/>.</summary>
    /// <param name="isLeaf">A leaf is writable, so it gets one extra chunk; an internal volume does not.</param>
    public static long OptimalBytes(
        long requiredBytes, long capacityBytes, bool isLeaf, long chunkBytes = GrowthPolicy.OvirtChunkBytes, long extentBytes = DomainLimits.ExtentBytes) =>
        Math.Min(
            RoundUp(Checked(requiredBytes) + (isLeaf ? Checked(chunkBytes) : 0), extentBytes),
            // R45: a fragmented image can end beyond the nominal size.
            Math.Max(MaximumBytes(capacityBytes, extentBytes), RoundUp(requiredBytes, extentBytes)));

    /// <summary>A cow volume's capacity: rounded up to 4 KiB.</summary>
    /// <param name="isFlat">Rounds to a sector instead: a manager's mirror or backup job needs a target of exactly the same size.</param>
    public static long RoundCapacity(long bytes, bool isFlat = false) =>
        RoundUp(Checked(bytes), isFlat ? SectorBytes : CapacityGranularityBytes);

    /// <summary>A raw volume's capacity, which is also its LV: rounded up to an extent.</summary>
    public static long RawBytes(long capacityBytes, long extentBytes = DomainLimits.ExtentBytes) => RoundUp(Checked(capacityBytes), extentBytes);

    public static long RoundUp(long bytes, long unitBytes) => DomainLimits.ExtentsFor(bytes, unitBytes) * unitBytes;

    private static long Checked(long bytes) => bytes is >= 0 and <= LargestCapacityBytes
        ? bytes
        : throw new ArgumentOutOfRangeException(nameof(bytes), bytes, "sizes are checked against the limit of the domain before they come here");
}

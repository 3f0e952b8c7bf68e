using OvirtSpm.Formats.Domain;

namespace OvirtSpm.Formats.Sizes;

/// <summary>A snapshot of a pool's space, and the limits that follow from its space rules.</summary>
/// <remarks>
/// <code>
/// 0                        allocated                             size − reserve      size
/// |========================|                                     |                   |
///                           creations, maintenance ------------>|
///                           manual extends ------------------------------->| half
///                           guests' extends ------------------------------------------>|
/// </code>
/// </remarks>
/// <param name="SizeBytes">The capacity available to volumes, excluding the special volumes.</param>
/// <param name="FreeBytes">The space that this host could allocate as SPM.</param>
/// <param name="PromisedBytes">The provisioned space: the total size of the volumes when fully grown.</param>
public readonly record struct PoolSpace(long SizeBytes, long FreeBytes, long PromisedBytes, SpaceTags Rules, long ExtentBytes)
{
    private const int MarginPercent = 5;
    private const long LargestMarginBytes = 4L << 30;

    /// <summary>Free space on devices that this host cannot see, and so cannot allocate.</summary>
    public long UnseenBytes { get; init; }

    /// <summary>A running total of the space allocated to guests. Null on storage where guests allocate without extend requests.</summary>
    public long? GuestBytes { get; init; }

    /// <summary>The size of the LVM metadata text; null on storage that has none.</summary>
    public long? MetadataBytes { get; init; }

    /// <summary>The largest size that the LVM metadata text may have; null while unknown.</summary>
    public long? MetadataLimitBytes { get; init; }

    /// <summary>A journaled operation, such as a creation, merge or removal, is in progress. Set only for file domains.</summary>
    public bool IsChanging { get; init; }

    /// <summary>Nothing but the pool's volumes takes its space, as on a LUN, and <see cref="PromisedBytes"/> is known.</summary>
    public bool HoldsOnlyVolumes { get; init; }

    /// <summary>False while all volumes fit at their maximum, so that their growth is harmless.</summary>
    public bool CanFill => !HoldsOnlyVolumes || PromisedBytes > SizeBytes - UnseenBytes;

    public long AllocatedBytes => SizeBytes - FreeBytes - UnseenBytes;

    /// <summary>The space reserved for running guests: whole extents, at most the pool's size.</summary>
    public long ReserveBytes => Reserve(SizeBytes, Rules, ExtentBytes);

    /// <summary>R46: what maintenance may still allocate; negative once guests have used part of their reserve.</summary>
    public long MaintenanceBytes => FreeBytes - Floor(SpaceUse.Maintenance, SizeBytes, Rules, ExtentBytes);

    /// <summary>R46: the space that takes the place of the reserve if none is set; otherwise 0.</summary>
    public long MarginBytes => ReserveBytes > 0 ? 0 : FreeBytes - MaintenanceBytes;

    /// <summary>What can be allocated before the warning level or the reserve is reached.</summary>
    public long SpareBytes =>
        Math.Max(0, Math.Min((long)((Int128)SizeBytes * Rules.WarnPercent / 100) - AllocatedBytes, FreeBytes - ReserveBytes));

    /// <summary>The overcommit limit on <see cref="PromisedBytes"/>; null if there is none.</summary>
    public long? PromiseLimitBytes => Rules.OvercommitPercent is { } percent ? (long)((Int128)SizeBytes * percent / 100) : null;

    /// <summary>The bytes that must remain free after an allocation for this purpose.</summary>
    public static long Floor(SpaceUse use, long sizeBytes, SpaceTags rules, long extentBytes) => use switch
    {
        SpaceUse.Maintenance when rules is { ReservePercent: 0, ReserveMib: 0 } =>
            Math.Min(sizeBytes / (100 / MarginPercent), LargestMarginBytes) / extentBytes * extentBytes,
        SpaceUse.Maintenance or SpaceUse.Creation => Reserve(sizeBytes, rules, extentBytes),
        SpaceUse.User => Reserve(sizeBytes, rules, extentBytes) / 2 / extentBytes * extentBytes,
        _ => 0,
    };

    private static long Reserve(long sizeBytes, SpaceTags rules, long extentBytes)
    {
        var wanted = Int128.Max((Int128)sizeBytes * rules.ReservePercent / 100, (Int128)rules.ReserveMib << 20);
        return (long)Int128.Min((wanted + extentBytes - 1) / extentBytes, sizeBytes / extentBytes) * extentBytes;
    }
}

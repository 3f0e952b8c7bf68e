using OvirtSpm.Formats.Domain;

namespace OvirtSpm.Formats.Sizes;

/// <summary>A pool's space at one moment, and what its rules say of it. Pure arithmetic.</summary>
/// <remarks>
/// <code>
/// 0                        allocated                             size − reserve      size
/// |========================|                                     |                   |
///                           creations, maintenance ------------>|
///                           persons' extends ----------------------------->| half
///                           guests' extends ------------------------------------------>|
/// </code>
/// </remarks>
/// <param name="SizeBytes">All that volumes can have: without the special volumes.</param>
/// <param name="FreeBytes">What this host could give away as SPM.</param>
/// <param name="PromisedBytes">What the volumes come to when each is as large as it can become.</param>
public readonly record struct PoolSpace(long SizeBytes, long FreeBytes, long PromisedBytes, SpaceTags Rules, long ExtentBytes)
{
    private const int MarginPercent = 5;
    private const long LargestMarginBytes = 4L << 30;

    /// <summary>Not allocated either, on devices that this host does not see: it gives nothing of it.</summary>
    public long UnseenBytes { get; init; }

    /// <summary>A counter of what guests have been given. Null where they take space without asking.</summary>
    public long? GuestBytes { get; init; }

    /// <summary>A volume is being created, merged or removed.</summary>
    public bool IsChanging { get; init; }

    public long AllocatedBytes => SizeBytes - FreeBytes - UnseenBytes;

    /// <summary>Kept for running guests: whole extents, never more than the pool.</summary>
    public long ReserveBytes => Reserve(SizeBytes, Rules, ExtentBytes);

    /// <summary>R46: what maintenance may still allocate; negative once guests have used part of their reserve.</summary>
    public long MaintenanceBytes => FreeBytes - Floor(SpaceUse.Maintenance, SizeBytes, Rules, ExtentBytes);

    /// <summary>What can be allocated before the warning level or the reserve is reached.</summary>
    public long SpareBytes =>
        Math.Max(0, Math.Min((long)((Int128)SizeBytes * Rules.WarnPercent / 100) - AllocatedBytes, FreeBytes - ReserveBytes));

    /// <summary>The most that may be promised; null: no limit.</summary>
    public long? PromiseLimitBytes => Rules.OvercommitPercent is { } percent ? (long)((Int128)SizeBytes * percent / 100) : null;

    /// <summary>How much of it is to stay free when this one has taken what it wants.</summary>
    public static long Floor(SpaceUse use, long sizeBytes, SpaceTags rules, long extentBytes) => use switch
    {
        SpaceUse.Maintenance when rules is { ReservePercent: 0, ReserveMib: 0 } =>
            Math.Min(sizeBytes / (100 / MarginPercent), LargestMarginBytes) / extentBytes * extentBytes,
        SpaceUse.Maintenance or SpaceUse.Creation => Reserve(sizeBytes, rules, extentBytes),
        SpaceUse.Person => Reserve(sizeBytes, rules, extentBytes) / 2 / extentBytes * extentBytes,
        _ => 0,
    };

    private static long Reserve(long sizeBytes, SpaceTags rules, long extentBytes)
    {
        var wanted = Int128.Max((Int128)sizeBytes * rules.ReservePercent / 100, (Int128)rules.ReserveMib << 20);
        return (long)Int128.Min((wanted + extentBytes - 1) / extentBytes, sizeBytes / extentBytes) * extentBytes;
    }
}

using System.Collections.Immutable;
using System.Globalization;

namespace OvirtSpm.Formats.Domain;

/// <summary>
/// The pool's space rules and related settings. They are stored as volume group tags, so that every SPM applies the same ones.
/// </summary>
/// <remarks>
/// <code>
/// SPM_OVERCOMMIT=300       the limit on what volumes may grow to, in percent of the pool; none without the tag
/// SPM_RESERVE_PERCENT=5    reserved for running guests; the larger of the two applies
/// SPM_RESERVE_MIB=10240
/// SPM_WARN_PERCENT=85      the usage at which the status, log and metrics warn
/// SPM_FORMER_NAMES=db01.c0de   hexadecimal names that disks have had, oldest first; they are never taken as a UUID prefix
/// SPM_TAKEOVER=quick       a silent SPM is deposed before it is proven dead
/// SPM_DISCARD=1            freed extents are discarded
/// SPM_SUBCLUSTERS=1        new overlays have extended L2 entries
/// SPM_STATE=closed         the domain accepts no new disks
/// SPM_MAX_DISK_TIB=32      the largest virtual size of a disk; 8 without the tag
/// </code>
/// An invalid value is ignored. Of conflicting values the stricter applies, except that the larger disk limit does. <see cref="Wrong"/>
/// lists such tags. oVirt and lvm2 preserve the tags without interpreting them.
/// </remarks>
/// <param name="OvercommitPercent">The limit on what volumes may grow to, in percent of the pool; null for no limit.</param>
public sealed record SpaceTags(int? OvercommitPercent, int ReservePercent, long ReserveMib, int WarnPercent, EquatableList<string> Wrong)
{
    public const string OvercommitPrefix = "SPM_OVERCOMMIT=";
    public const string ReservePercentPrefix = "SPM_RESERVE_PERCENT=";
    public const string ReserveMibPrefix = "SPM_RESERVE_MIB=";
    public const string WarnPrefix = "SPM_WARN_PERCENT=";
    public const string FormerNamesPrefix = "SPM_FORMER_NAMES=";
    public const string QuickTakeoverTag = "SPM_TAKEOVER=quick";
    public const string DiscardTag = "SPM_DISCARD=1";
    public const string SubclustersTag = "SPM_SUBCLUSTERS=1";
    public const string ClosedTag = "SPM_STATE=closed";
    public const string MaxDiskPrefix = "SPM_MAX_DISK_TIB=";

    public const int LeastOvercommitPercent = 1, MostOvercommitPercent = 100_000, MostReservePercent = 90, MostReserveMib = 1 << 30;
    public const int LeastDiskTib = (int)(DomainLimits.DefaultDiskLimitBytes >> 40);
    public const int MostDiskTib = (int)(DomainLimits.LargestDiskBytes >> 40);

    /// <summary>So many names of eight digits fit in the 1,024 characters that oVirt and older lvm2 versions allow for a tag.</summary>
    public const int MostFormerNames = 100;

    /// <summary>The defaults: no overcommit limit and no reserve, as in oVirt, and a warning at 85 %.</summary>
    public static readonly SpaceTags Default = new(OvercommitPercent: null, ReservePercent: 0, ReserveMib: 0, WarnPercent: 85, Wrong: []);

    public EquatableList<string> FormerNames { get; init; }

    public bool IsQuickTakeover { get; init; }

    public bool Discards { get; init; }

    public bool UsesSubclusters { get; init; }

    public bool IsClosed { get; init; }

    /// <summary>The largest virtual size of a disk, in bytes; a multiple of 1 TiB.</summary>
    public long MaxDiskBytes { get; init; } = DomainLimits.DefaultDiskLimitBytes;

    public static bool IsSpace(string tag) =>
        tag is QuickTakeoverTag or DiscardTag or ClosedTag or SubclustersTag
        || tag.StartsWith(MaxDiskPrefix, StringComparison.Ordinal) || tag.StartsWith(FormerNamesPrefix, StringComparison.Ordinal)
        || tag.StartsWith(OvercommitPrefix, StringComparison.Ordinal) || tag.StartsWith(ReservePercentPrefix, StringComparison.Ordinal)
        || tag.StartsWith(ReserveMibPrefix, StringComparison.Ordinal) || tag.StartsWith(WarnPrefix, StringComparison.Ordinal);

    public static SpaceTags Parse(IEnumerable<string> tags)
    {
        int? overcommit = null, percent = null, mib = null, warn = null, tib = null;
        var wrong = ImmutableArray.CreateBuilder<string>();
        bool isQuick = false, discards = false, isClosed = false, usesSubclusters = false;
        List<string> formerNames = [];
        foreach (var tag in tags.Where(IsSpace))
        {
            if (tag.StartsWith(FormerNamesPrefix, StringComparison.Ordinal))
            {
                formerNames.AddRange(tag[FormerNamesPrefix.Length..].Split('.', StringSplitOptions.RemoveEmptyEntries));
            }

            isQuick |= tag == QuickTakeoverTag;
            discards |= tag == DiscardTag;
            usesSubclusters |= tag == SubclustersTag;
            isClosed |= tag == ClosedTag;
            if (!Take(tag, OvercommitPrefix, LeastOvercommitPercent, MostOvercommitPercent, Math.Min, ref overcommit)
                || !Take(tag, ReservePercentPrefix, 0, MostReservePercent, Math.Max, ref percent)
                || !Take(tag, ReserveMibPrefix, 0, MostReserveMib, Math.Max, ref mib)
                || !Take(tag, MaxDiskPrefix, LeastDiskTib, MostDiskTib, Math.Max, ref tib)
                || !Take(tag, WarnPrefix, 1, 100, Math.Min, ref warn))
            {
                wrong.Add(tag);
            }
        }

        return new SpaceTags(overcommit, percent ?? 0, mib ?? 0, warn ?? Default.WarnPercent, new(wrong.ToImmutable()))
        {
            IsQuickTakeover = isQuick, Discards = discards, IsClosed = isClosed,
            MaxDiskBytes = (long)(tib ?? LeastDiskTib) << 40, UsesSubclusters = usesSubclusters, FormerNames = [.. formerNames],
        };
    }

    public EquatableList<string> FormerNamesWith(string name) =>
        [.. FormerNames.Where(other => other != name).Append(name).TakeLast(MostFormerNames)];

    public ImmutableArray<string> ToTags()
    {
        var tags = ImmutableArray.CreateBuilder<string>();
        void Add(string prefix, long value) => tags.Add(prefix + value.ToString(CultureInfo.InvariantCulture));
        if (OvercommitPercent is { } percent)
        {
            Add(OvercommitPrefix, percent);
        }

        if (ReservePercent > 0)
        {
            Add(ReservePercentPrefix, ReservePercent);
        }

        if (ReserveMib > 0)
        {
            Add(ReserveMibPrefix, ReserveMib);
        }

        if (WarnPercent != Default.WarnPercent)
        {
            Add(WarnPrefix, WarnPercent);
        }

        if (MaxDiskBytes != Default.MaxDiskBytes)
        {
            Add(MaxDiskPrefix, MaxDiskBytes >> 40);
        }

        if (FormerNames.Count > 0)
        {
            tags.Add(FormerNamesPrefix + string.Join('.', FormerNames));
        }

        (bool IsOn, string Tag)[] switches =
        [
            (IsQuickTakeover, QuickTakeoverTag), (Discards, DiscardTag), (IsClosed, ClosedTag), (UsesSubclusters, SubclustersTag),
        ];
        tags.AddRange(switches.Where(one => one.IsOn).Select(one => one.Tag));
        return tags.ToImmutable();
    }

    private static bool Take(string tag, string prefix, int least, int most, Func<int, int, int> careful, ref int? value)
    {
        if (!tag.StartsWith(prefix, StringComparison.Ordinal))
        {
            return true;
        }

        if (!int.TryParse(tag.AsSpan(prefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var number) || number < least || number > most)
        {
            return false;
        }

        var isSecond = value is { } earlier && earlier != number;
        value = value is { } other ? careful(other, number) : number;
        return !isSecond;
    }
}

using System.Collections.Immutable;
using System.Globalization;

namespace OvirtSpm.Formats.Domain;

/// <summary>Our own tags of the volume group, unknown to oVirt and carried along by stock LVM2.</summary>
/// <param name="Epoch">The SPM lease version of our last commit; 0 if there has been none.</param>
/// <param name="IoTimeoutSeconds">R19: the pool's io timeout.</param>
/// <param name="WatchdogTimeoutSeconds">R19: the pool's watchdog timeout; 0 where no host has one.</param>
/// <param name="NotForOvirt">The domain has 4096-byte sectors, which oVirt's block domains do not support.</param>
public readonly record struct PoolTags(ulong Epoch, int IoTimeoutSeconds, int WatchdogTimeoutSeconds, bool NotForOvirt)
{
    public const string EpochPrefix = "SPM_EPOCH=";
    public const string IoTimeoutPrefix = "SPM_IO_TIMEOUT=";
    public const string WatchdogTimeoutPrefix = "SPM_WATCHDOG_TIMEOUT=";
    public const string NotForOvirtTag = "SPM_NOT_FOR_OVIRT=4096";

    /// <summary>The values for a pool without these tags: sanlock's defaults.</summary>
    public static readonly PoolTags Default = new(Epoch: 0, IoTimeoutSeconds: 10, WatchdogTimeoutSeconds: 60, NotForOvirt: false);

    /// <summary>Whether a pool can have these timeouts; null stands for one that is not being set.</summary>
    public static bool AreValidTimeouts(int? ioSeconds, int? watchdogSeconds) =>
        ioSeconds is null or (>= 1 and <= 255) && watchdogSeconds is null or (>= 0 and <= 3600);

    public static string EpochTag(ulong epoch) => EpochPrefix + epoch.ToString(CultureInfo.InvariantCulture);

    /// <summary>Whether a volume group tag is one of ours, including the epoch, space, term and fencing tags.</summary>
    public static bool IsOurs(string tag) => IsEpoch(tag) || tag == NotForOvirtTag || SpaceTags.IsSpace(tag)
        || TermTags.Is(tag) || FencedBoot.Is(tag) || FenceAttempts.Is(tag)
        || tag.StartsWith(IoTimeoutPrefix, StringComparison.Ordinal) || tag.StartsWith(WatchdogTimeoutPrefix, StringComparison.Ordinal);

    /// <summary>Whether this is the epoch tag. Every commit sets it automatically, so code that edits tags must leave it alone.</summary>
    public static bool IsEpoch(string tag) => tag.StartsWith(EpochPrefix, StringComparison.Ordinal);

    public ImmutableArray<string> ToTags() => [EpochTag(Epoch), .. ToTagsWithoutEpoch()];

    public ImmutableArray<string> ToTagsWithoutEpoch()
    {
        ImmutableArray<string> tags =
        [
            IoTimeoutPrefix + IoTimeoutSeconds.ToString(CultureInfo.InvariantCulture),
            WatchdogTimeoutPrefix + WatchdogTimeoutSeconds.ToString(CultureInfo.InvariantCulture),
        ];
        return NotForOvirt ? tags.Add(NotForOvirtTag) : tags;
    }

    /// <summary>Reads our tags out of all tags of the group; a missing one has its default.</summary>
    /// <returns>
    /// False if a tag is invalid or has conflicting values. <paramref name="parsed"/> then has the highest valid value of each, but the
    /// pool must not be served until an operator has checked it (R22: too low an epoch admits a former SPM).
    /// </returns>
    public static bool TryParse(IEnumerable<string> tags, out PoolTags parsed, out string where)
    {
        where = "";
        ulong? epoch = null, ioTimeout = null, watchdog = null;
        var notForOvirt = false;
        foreach (var tag in tags)
        {
            notForOvirt |= tag == NotForOvirtTag;
            if (!Take(tag, EpochPrefix, ulong.MaxValue, 0, ref epoch)
                || !Take(tag, IoTimeoutPrefix, 255, 1, ref ioTimeout)
                || !Take(tag, WatchdogTimeoutPrefix, 3600, 0, ref watchdog))
            {
                where = tag;
            }
        }

        parsed = new PoolTags(
            epoch ?? 0,
            (int)(ioTimeout ?? (ulong)Default.IoTimeoutSeconds),
            (int)(watchdog ?? (ulong)Default.WatchdogTimeoutSeconds),
            notForOvirt);
        return where == "";
    }

    public static DomainState StateOf(IReadOnlyCollection<string> tags) => (tags.Contains(DomainTag.Unready), tags.Contains(DomainTag.Ready)) switch
    {
        (true, true) => DomainState.Contradictory,
        (true, false) => DomainState.Unready,
        (false, true) => DomainState.Ready,
        _ => DomainState.NotADomain,
    };

    /// <returns>False if the tag has this prefix and its value is invalid or conflicts with an earlier one.</returns>
    private static bool Take(string tag, string prefix, ulong largest, ulong smallest, ref ulong? value)
    {
        if (!tag.StartsWith(prefix, StringComparison.Ordinal))
        {
            return true;
        }

        if (!ulong.TryParse(tag.AsSpan(prefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            || number < smallest || number > largest)
        {
            return false;
        }

        var first = value is null || value == number;
        value = value is { } earlier ? Math.Max(earlier, number) : number;
        return first;
    }
}

using System.Globalization;

namespace OvirtSpm.Formats.Volume;

/// <summary>What a slot says of a volume that keeps a former moment of a disk. Its alias is <c>DISK@NAME</c>.</summary>
/// <remarks><code>
/// SPM_SNAPSHOT=1700000000    when it was taken, in seconds since 1970
/// SPM_MERGING=1              a merge into it was begun and not cancelled: it goes on when a guest runs
/// </code></remarks>
public static class SnapshotLabel
{
    /// <summary>The temporary snapshot of <c>spm volume compact</c>.</summary>
    public const string Compaction = "spm-compact";

    private const string TimeKey = "SPM_SNAPSHOT", MergingKey = "SPM_MERGING";

    public static bool IsSnapshot(this VolumeSlot slot) => slot.Other(TimeKey) is not null;

    public static long? TakenAt(this VolumeSlot slot) =>
        long.TryParse(slot.Other(TimeKey), NumberStyles.None, CultureInfo.InvariantCulture, out var seconds) ? seconds : null;

    public static VolumeSlot AsSnapshot(this VolumeSlot slot, long unixSeconds) => slot.WithOther(TimeKey, $"{unixSeconds}");

    public static VolumeSlot AsTop(this VolumeSlot slot) => slot.WithOther(TimeKey, null);

    public static bool IsMerging(this VolumeSlot slot) => slot.Other(MergingKey) is not null;

    public static VolumeSlot WithMerging(this VolumeSlot slot, bool isMerging) => slot.WithOther(MergingKey, isMerging ? "1" : null);

    /// <summary>The description of a disk's snapshot.</summary>
    public static string Describe(VolumeSlot disk, string name) => DiskAlias.Describe($"{disk.Alias ?? disk.Image.ToString()[..8]}@{name}");

    /// <summary>A parent that was not made by 'spm snapshot' goes by its alias, or its uuid.</summary>
    public static string NameOf(VolumeInfo layer) => layer.Alias is { } alias ? alias[(alias.LastIndexOf('@') + 1)..] : layer.Name;

    /// <summary>A snapshot that has taken in the volume above it holds that one's moment, so it takes its name, too.</summary>
    public static VolumeSlot MergedWith(this VolumeSlot lower, VolumeSlot upper) =>
        (lower.IsSnapshot() ? lower.WithOther(TimeKey, upper.Other(TimeKey)) with { Description = upper.Description } : lower).WithMerging(false);
}

using System.Globalization;

namespace OvirtSpm.Formats.Volume;

/// <summary>The slot keys of a snapshot volume, whose alias is <c>DISK@NAME</c>.</summary>
/// <remarks>
/// <code>
/// SPM_SNAPSHOT=1700000000    when the snapshot was taken, in Unix time
/// SPM_MERGING=1              a merge into this volume was started and not canceled; it resumes when a guest runs
/// </code>
/// </remarks>
public static class SnapshotLabel
{
    /// <summary>The temporary snapshot of <c>spm volume compact</c>.</summary>
    public const string Compaction = "spm-compact";

    /// <summary>The temporary snapshots of a clone and of a LUN's drain. A number follows if the name is taken.</summary>
    public const string Clone = "spm-clone", Drain = "spm-drain";

    /// <summary>The start of the name of the content that a restore has replaced.</summary>
    public const string Replaced = "replaced-";

    private const string TimeKey = "SPM_SNAPSHOT", MergingKey = "SPM_MERGING";

    public static bool IsSnapshot(this VolumeSlot slot) => slot.Other(TimeKey) is not null;

    /// <summary>Whether an operation would give this name to its own snapshot. Only the label permits deleting one.</summary>
    public static bool IsTemporaryName(string name) =>
        name == Compaction || name.StartsWith(Clone, StringComparison.Ordinal) || name.StartsWith(Drain, StringComparison.Ordinal);

    public static long? TakenAt(this VolumeSlot slot) =>
        long.TryParse(slot.Other(TimeKey), NumberStyles.None, CultureInfo.InvariantCulture, out var seconds) ? seconds : null;

    public static VolumeSlot AsSnapshot(this VolumeSlot slot, long unixSeconds) => slot.WithOther(TimeKey, $"{unixSeconds}");

    public static VolumeSlot AsTop(this VolumeSlot slot) => slot.WithOther(TimeKey, null);

    public static bool IsMerging(this VolumeSlot slot) => slot.Other(MergingKey) is not null;

    public static VolumeSlot WithMerging(this VolumeSlot slot, bool isMerging) => slot.WithOther(MergingKey, isMerging ? "1" : null);

    /// <summary>The description of a disk's snapshot.</summary>
    public static string Describe(VolumeSlot disk, string name) => DiskAlias.Describe($"{disk.Alias ?? disk.Image.ToString()[..8]}@{name}");

    /// <summary>A snapshot's name. A parent that was not created by 'spm snapshot' is named by its alias or UUID.</summary>
    public static string NameOf(VolumeInfo layer) => layer.Alias is { } alias ? alias[(alias.LastIndexOf('@') + 1)..] : layer.Name;

    /// <summary>
    /// After the volume above is merged into a snapshot, the snapshot has that volume's contents, so it takes its name and time.
    /// </summary>
    /// <remarks>A named parent keeps its name, but becomes the disk that was merged into it.</remarks>
    public static VolumeSlot MergedWith(this VolumeSlot lower, VolumeSlot upper) =>
        (lower.IsSnapshot() ? lower.WithOther(TimeKey, MergedTime(lower, upper)) with { Description = upper.Description } : lower)
            .WithMerging(false).WithProtection(lower.IsProtected() || upper.IsProtected()).WithDiskId(upper.DiskId() ?? lower.DiskId());

    /// <summary>Guests recognize a merge by the time, so it also advances if both snapshots were taken in one second.</summary>
    private static string? MergedTime(VolumeSlot lower, VolumeSlot upper) =>
        upper.TakenAt() <= lower.TakenAt() ? $"{lower.TakenAt() + 1}" : upper.Other(TimeKey);
}

using System.Globalization;
using System.Text.RegularExpressions;

namespace OvirtSpm.Guests.Attachments;

/// <summary>Records in a guest's definition what a source stands for.</summary>
/// <remarks>
/// A volume's UUID does not say that: a snapshot freezes the disk's volume, and a merge writes newer data into a snapshot's volume.
/// The snapshot's time does, because a merge changes it and a rename does not.
/// A branch's id is the UUID of its first volume, which can outlast the branch, so it must not be taken for that volume's address.
/// <code>
/// ALIAS@@TIME      the start of a snapshot's permanent path, and its alias in a registered definition
/// ALIAS@@branch    the same for a branch; a registered definition has the id of a writable one in an attribute instead
/// VOLUME:CODE      a read-only NBD export name; the server takes the code for a size limit, which no disk reaches
/// </code>
/// </remarks>
static partial class SourceLabel
{
    public const string BranchSuffix = "@@branch";

    const long DiskCode = 1L << 62, CodeStep = 4096, FirstTimeCode = DiskCode + CodeStep;

    /// <returns>What follows the alias; empty unless the volume is a snapshot, the top of a branch, or a template made of one.</returns>
    public static string SuffixOf(Guid address, VolumeInfo volume) => volume.Slot switch
    {
        { } slot when slot.TakenAt() is { } time => $"@@{time}",
        { Role: VolumeRole.Leaf } slot when slot.Image != address => BranchSuffix,
        { Role: VolumeRole.Shared } slot when slot.Image != address && slot.DiskId() == address => BranchSuffix,
        _ => "",
    };

    /// <returns>The id of the branch that the element was written for; null if it has no such label.</returns>
    public static Guid? BranchOf(DomainDisk disk)
    {
        if (disk.Layers is [] && SourceOf(disk, "image") is { } image)
        {
            var ofReader = HasBranchSuffix(SourceOf(disk, "alias")) ? image : null;
            return Guid.TryParse(SourceOf(disk, "branch") is null ? ofReader : SourceOf(disk, "disk"), out var id) ? id : null;
        }
        // After a live snapshot, the path with which the guest was started is that of a backing layer.
        return disk.Layers.Where(layer => HasBranchSuffix(Path.GetFileNameWithoutExtension(layer.Path)))
            .Select(layer => DiskLinks.Parse(Path.GetFileName(layer.Path))?.Id).LastOrDefault();
    }

    public static string ExportNameOf(VolumeInfo volume, DiskMap disks) => disks.PartOf(volume) switch
    {
        DiskPart.Top => DiskExportNameOf(volume),
        _ when volume.Slot?.TakenAt() is { } time => $"{volume.Uuid}:{FirstTimeCode + (time * CodeStep)}",
        _ => $"{volume.Uuid}",
    };

    public static string DiskExportNameOf(VolumeInfo volume) => $"{volume.Uuid}:{DiskCode}";

    /// <summary>Whether an NBD element stands for the current content of its volume's disk.</summary>
    public static bool FollowsDisk(DomainDisk disk) => CodeOf(disk) == DiskCode;

    public static bool IsMissing(DomainDisk disk) => disk.ReadOnly && Guid.TryParse(SourceOf(disk, "name"), out _);

    public static bool HasSuffix(DomainDisk disk) => TimeOf(disk) is not null || BranchOf(disk) is not null;

    public static void SetDisk(DomainDisk disk) =>
        disk.Element.Element("source")!.SetAttributeValue("name", $"{SourceOf(disk, "name")}:{DiskCode}");

    /// <summary>Whether the element was written for a snapshot that the volume does not hold.</summary>
    /// <param name="id">The UUID in the element. An image's UUID names a disk, whose alias may contain '@' too.</param>
    public static bool NamesOtherSnapshot(DomainDisk disk, Guid? id, VolumeInfo volume)
    {
        if (!disk.ReadOnly || volume.Slot is not { } slot || id == slot.Image || BranchOf(disk) is not null)
        {
            return false;
        }
        if (TimeOf(disk) is { } time)
        {
            // A branch's own alias may end like a time.
            return time != slot.TakenAt() && NameOf(disk) != volume.Alias;
        }
        // Version 1.1.0 recorded only the name, which may have changed. It proves a merge only if the volume has become a disk.
        return HasAtSign(NameOf(disk)) && !HasAtSign(volume.Alias) && slot.Role == VolumeRole.Leaf && !slot.IsSnapshot();
    }

    public static string WithoutSuffix(string alias) => Suffix().Replace(alias, "");

    static long? TimeOf(DomainDisk disk) => CodeOf(disk) is >= FirstTimeCode and var code
        ? (code - FirstTimeCode) / CodeStep
        : Number(Suffix().Match(NameOf(disk) ?? "").Groups[1].Value);

    static long? CodeOf(DomainDisk disk) => SourceOf(disk, "name")?.Split(':') is [_, var code] ? Number(code) : null;

    static string? NameOf(DomainDisk disk) =>
        disk.Layers is [var top, ..] ? Path.GetFileNameWithoutExtension(top.Path) : SourceOf(disk, "alias");

    static string? SourceOf(DomainDisk disk, string attribute) => (string?)disk.Element.Element("source")?.Attribute(attribute);

    static bool HasBranchSuffix(string? name) => name?.EndsWith(BranchSuffix, StringComparison.Ordinal) == true;

    static bool HasAtSign(string? name) => name?.Contains('@', StringComparison.Ordinal) == true;

    static long? Number(string text) => long.TryParse(text, CultureInfo.InvariantCulture, out var number) ? number : null;

    [GeneratedRegex(@"@@([0-9]+|branch)\z")]
    private static partial Regex Suffix();
}

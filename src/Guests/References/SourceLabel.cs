using System.Globalization;
using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace OvirtSpm.Guests.References;

/// <summary>Reads and writes the labels that record, within the name of a source, what it stands for.</summary>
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
    const string BranchSuffix = "@@branch";
    const long DiskCode = 1L << 62, CodeStep = 4096, FirstTimeCode = DiskCode + CodeStep;

    /// <returns>What follows the alias; empty unless the volume is a snapshot, the top of a branch, or a template made of one.</returns>
    public static string SuffixOf(Guid address, VolumeInfo volume) => volume.Slot switch
    {
        { } slot when slot.TakenAt() is { } time => $"@@{time}",
        { Role: VolumeRole.Leaf } slot when slot.Image != address => BranchSuffix,
        { Role: VolumeRole.Shared } slot when slot.Image != address && slot.DiskId() == address => BranchSuffix,
        _ => "",
    };

    public static string WithoutSuffix(string alias) => Suffix().Replace(alias, "");

    /// <summary>The permanent path that version 1.1.0 gave the same disk.</summary>
    public static string WithoutBranchSuffix(string path) => path.Replace(BranchSuffix, "", StringComparison.Ordinal);

    /// <summary>Labels a read-only NBD element with what its volume is now.</summary>
    public static void SetExportName(XElement disk, VolumeInfo volume, DiskMap disks)
    {
        if (disks.PartOf(volume) == DiskPart.Top)
        {
            SetFollowsDisk(disk, volume);
        }
        else if (volume.Slot?.TakenAt() is { } time)
        {
            SetExportName(disk, $"{volume.Uuid}:{FirstTimeCode + (time * CodeStep)}");
        }
        else
        {
            SetExportName(disk, $"{volume.Uuid}");
        }
    }

    /// <summary>Labels a read-only NBD element as standing for this volume's whole disk.</summary>
    public static void SetFollowsDisk(XElement disk, VolumeInfo volume) => SetExportName(disk, $"{volume.Uuid}:{DiskCode}");

    /// <summary>Labels an element whose export name <see cref="IsMissing"/> as standing for its volume's whole disk.</summary>
    public static void SetFollowsDisk(DomainDisk disk) => SetExportName(disk.Element, $"{ExportNameOf(disk)}:{DiskCode}");

    /// <summary>Whether the element is a read-only NBD export without a label, as version 1.1.0 wrote it.</summary>
    public static bool IsMissing(DomainDisk disk) => disk.ReadOnly && Guid.TryParse(ExportNameOf(disk), out _);

    /// <inheritdoc cref="PathReference.FollowsDisk"/>
    public static bool FollowsDisk(DomainDisk disk) => CodeOf(disk) == DiskCode;

    /// <inheritdoc cref="DiskReference.Branch"/>
    public static Guid? BranchOf(DomainDisk disk)
    {
        if (disk.Layers is not [])
        {
            // After a live snapshot, the path with which the guest was started is that of a backing layer.
            var labeled = disk.Layers.LastOrDefault(layer => HasBranchSuffix(Path.GetFileNameWithoutExtension(layer.Path)));
            return labeled is null ? null : DiskPaths.ParseLink(Path.GetFileName(labeled.Path))?.Id;
        }
        if (RegisteredSource.IsMarkedAsBranch(disk))
        {
            return RegisteredSource.DiskOf(disk);
        }
        return HasBranchSuffix(RegisteredSource.LabeledAliasOf(disk)) ? RegisteredSource.ImageOf(disk.Element.Element("source")) : null;
    }

    /// <inheritdoc cref="DiskReference.SnapshotTime"/>
    public static long? TimeOf(DomainDisk disk)
    {
        if (CodeOf(disk) is >= FirstTimeCode and var code)
        {
            return (code - FirstTimeCode) / CodeStep;
        }
        return Number(Suffix().Match(NameOf(disk) ?? "").Groups[1].Value);
    }

    /// <inheritdoc cref="DiskReference.LabeledName"/>
    public static string? NameOf(DomainDisk disk) =>
        disk.Layers is [var top, ..] ? Path.GetFileNameWithoutExtension(top.Path) : RegisteredSource.LabeledAliasOf(disk);

    static long? CodeOf(DomainDisk disk) => ExportNameOf(disk)?.Split(':') is [_, var code] ? Number(code) : null;

    static string? ExportNameOf(DomainDisk disk) => (string?)disk.Element.Element("source")?.Attribute("name");

    static void SetExportName(XElement disk, string name) => disk.Element("source")!.SetAttributeValue("name", name);

    static bool HasBranchSuffix(string? name) => name?.EndsWith(BranchSuffix, StringComparison.Ordinal) == true;

    static long? Number(string text) => long.TryParse(text, CultureInfo.InvariantCulture, out var number) ? number : null;

    [GeneratedRegex(@"@@([0-9]+|branch)\z")]
    private static partial Regex Suffix();
}

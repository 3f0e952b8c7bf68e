using System.Text.RegularExpressions;
using OvirtSpm.LvmMetadata.Mapping;

namespace OvirtSpm.Guests.References;

/// <summary>Reads and writes the UUIDs at the ends of paths.</summary>
/// <remarks><code>
/// ALIAS[LABEL].ADDRESS   a permanent path; see <see cref="SourceLabel"/> and <see cref="DiskMap.AddressOf"/>
/// VOLUME                 a link to an active volume, or its file
/// VOLUME.sock            a volume's NBD socket
/// GROUP-VOLUME[-spm]     a volume's device-mapper map, or the map above it that can hold writes
/// </code></remarks>
static partial class DiskPaths
{
    const int UuidLength = 36, LongestAlias = 64;

    /// <summary>The last part of a permanent path.</summary>
    public static string LinkName(Guid address, VolumeInfo volume)
    {
        var alias = string.IsNullOrEmpty(volume.Alias) ? "disk" : string.Concat(volume.Alias.Take(LongestAlias));
        return $"{Unsafe().Replace(alias, "_")}{SourceLabel.SuffixOf(address, volume)}.{address}";
    }

    /// <returns>Null unless the name is that of a permanent path or of a volume's link.</returns>
    public static LayerName? ParseLink(string name)
    {
        if (name.Length < UuidLength || !Guid.TryParseExact(name[^UuidLength..], "D", out var id))
        {
            return null;
        }
        if (name.Length == UuidLength)
        {
            return new LayerName(id, IsDisk: false);
        }
        return name[^(UuidLength + 1)] == '.' ? new LayerName(id, IsDisk: true) : null;
    }

    /// <param name="path">A path without device-mapper's doubled hyphens.</param>
    /// <returns>Null unless the path ends like that of a volume.</returns>
    public static LayerName? VolumeAt(string path)
    {
        var found = VolumeAtEnd().Match(path);
        return found.Success ? new LayerName(Guid.Parse(found.Groups[1].Value), IsDisk: false) : null;
    }

    /// <returns>Null unless the path has the form of a disk's or a volume's, in any storage domain.</returns>
    public static LayerName? NameAtEnd(string path) => ParseLink(Path.GetFileName(path)) ?? VolumeAt(LvmDeviceName.Unescape(path));

    public static bool EndsWithUuid(string path) => NameAtEnd(path) is not null;

    [GeneratedRegex(@"[/-]([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})(?:\.sock|-spm)?\z")]
    private static partial Regex VolumeAtEnd();

    [GeneratedRegex("[^A-Za-z0-9_@-]")]
    private static partial Regex Unsafe();
}

using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;

namespace OvirtSpm.Guests.Attachments;

/// <summary>Records in a guest's definition what a read-only source stands for.</summary>
/// <remarks>
/// A volume's UUID does not say that: a snapshot freezes the disk's volume, and a merge writes newer data into a snapshot's volume.
/// <code>
/// DISK@SNAPSHOT         the start of a permanent path, and the alias in a registered definition
/// DISK@SNAPSHOT@CODE    the start of a path that cannot hold the exact name
/// VOLUME:CODE           an NBD export name; the server takes the code for a size limit, which no disk reaches
/// </code>
/// </remarks>
static partial class SourceLabel
{
    const int LongestPathName = 64, SectorBits = 12;
    const long FirstCode = 1L << 62;

    /// <summary>Stands for the current content of the volume's disk.</summary>
    public static string Disk { get; } = $"{FirstCode}";

    /// <summary>The part of a permanent path before the UUID.</summary>
    public static string PathNameOf(VolumeInfo volume)
    {
        var name = Plain(volume);
        return volume.Slot?.IsSnapshot() == true && name != AliasOf(volume) ? $"{name}@{CodeOf(SnapshotLabel.NameOf(volume))}" : name;
    }

    /// <summary>The alias for a registered definition. A snapshot may have been renamed to one without '@'.</summary>
    public static string? AliasOf(VolumeInfo volume) =>
        volume.Slot?.IsSnapshot() == true && After('@', volume.Alias) is null ? $"@{SnapshotLabel.NameOf(volume)}" : volume.Alias;

    public static string ExportNameOf(VolumeInfo volume, DiskMap disks) => disks.PartOf(volume) switch
    {
        DiskPart.Top => $"{volume.Uuid}:{Disk}",
        _ when volume.Slot?.IsSnapshot() == true => $"{volume.Uuid}:{CodeOf(SnapshotLabel.NameOf(volume))}",
        _ => $"{volume.Uuid}",
    };

    /// <returns>The label of a read-only element in any of its forms; null if it has none.</returns>
    public static string? Of(DomainDisk disk)
    {
        if (!disk.ReadOnly || disk.Element.Element("source") is not { } source)
        {
            return null;
        }
        return disk.Layers switch
        {
            [] => After('@', (string?)source.Attribute("alias")),
            [{ Type: "network" }, ..] => After(':', (string?)source.Attribute("name")),
            [var top, ..] => After('@', Path.GetFileNameWithoutExtension(top.Path)),
        };
    }

    /// <summary>Whether the element was written for a snapshot that the volume does not hold.</summary>
    /// <param name="id">The UUID in the element. An image's UUID names a disk, whose alias may contain '@' too.</param>
    public static bool NamesOtherSnapshot(DomainDisk disk, Guid? id, VolumeInfo volume)
    {
        if (Of(disk) is not { } label || label == Disk || id == volume.Slot?.Image)
        {
            return false;
        }
        var names = volume.Slot.FormerNames().ToList();
        if (volume.Slot?.IsSnapshot() == true || After('@', volume.Alias) is not null)
        {
            names.Add(SnapshotLabel.NameOf(volume));
        }
        // Version 1.1.0 put no code into a path.
        return label != After('@', Plain(volume)) && !names.Exists(name => label == PlainText.Xml(name) || label == CodeOf(name));
    }

    static string CodeOf(string snapshot)
    {
        var hash = SHA256.HashData(Encoding.UTF8.GetBytes(snapshot));
        return $"{FirstCode + ((BinaryPrimitives.ReadUInt32BigEndian(hash) + 1L) << SectorBits)}";
    }

    static string Plain(VolumeInfo volume) =>
        Unsafe().Replace(string.Concat((volume.Alias is { Length: > 0 } alias ? alias : "disk").Take(LongestPathName)), "_");

    static string? After(char separator, string? text) => text?.Split(separator) is [_, .., var last] ? last : null;

    [GeneratedRegex("[^A-Za-z0-9_@-]")]
    private static partial Regex Unsafe();
}

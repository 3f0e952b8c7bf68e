using System.Collections.Immutable;
using System.Globalization;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Formats.Volume;
using OvirtSpm.LvmMetadata.Mapping;
using OvirtSpm.VolumeOps.Live;

// The resolvers of version 1.2.0, unchanged, as an oracle.
namespace OvirtSpm.Guests.Tests.Former;

sealed record PoolDisk(DomainDisk Xml, int Above, IReadOnlyList<(Guid Id, bool IsDisk)?> Names)
{
    public IEnumerable<DomainLayer> Layers => Xml.Layers.Skip(Above);

    public IEnumerable<Guid> Ids => Names.Select(name => name?.Id).OfType<Guid>();

    public PoolDisk WithoutBacking() => this with { Names = [Names[0]] };
}

sealed partial class DomainDisks(OvirtSpm.Guests.Attachments.DiskLinks links, Guid pool, string sockets)
{
    public const string LibvirtPool = "spm";

    public IReadOnlyList<PoolDisk> Of(DomainXml domain) =>
    [
        .. from disk in domain.Disks
           let names = disk.Layers.Select(NameOf).ToList()
           let above = names.FindIndex(name => name is not null)
           // An overlay on a volume that was activated by hand is the administrator's own arrangement.
           where above == 0 || above > 0 && links.Contains(disk.Layers[above].Path)
           select new PoolDisk(disk, above, names[above..]),
    ];

    /// <returns>The current top volume of the disk that the element refers to; null if the disk does not exist.</returns>
    public static VolumeInfo? TopOf(PoolDisk disk, IReadOnlyList<VolumeInfo> all, DiskMap? disks = null)
    {
        disks ??= DiskMap.Of(all);
        return RecordedIdOf(disk.Xml) is { } id ? FindRecorded(disk.Xml, id, disk.Ids.FirstOrDefault(), disks)
            : FindByLayers(disk, all, disks);
    }

    /// <summary>The volume that an element stands for now, given the id of the disk that it was written for.</summary>
    /// <param name="named">The volume that its uppermost layer names.</param>
    public static VolumeInfo? FindRecorded(DomainDisk disk, Guid id, Guid named, DiskMap disks)
    {
        // An NBD reader stays on the parent of a manual overlay, which gets an id of its own if the overlay is pulled.
        // A registered one follows the overlay, as its record does on every other host.
        var read = SourceLabel.FollowsDisk(disk) && !DiskMetadata.IsOfRegisteredGuest(disk) ? disks.FindVolume(named) : null;
        if (read is not null && disks.IdOf(read) is { } now && (now == id || SeparatedId.IsOf(now, read)))
        {
            return disks.PartOf(read) == DiskPart.Snapshot ? disks.TopOf(read) : read;
        }
        return disks.FindRecorded(id, named);
    }

    /// <summary>Whether an element that names this top's volume, in any storage domain, was written for another disk.</summary>
    public static bool StandsForOtherDisk(DomainDisk disk, VolumeInfo top, DiskMap disks) =>
        RecordedIdOf(disk) is { } id && FindRecorded(disk, id, top.Uuid, disks)?.Uuid != top.Uuid;

    /// <summary>Like <see cref="TopOf"/>, for an NBD element that may have the sockets of the disk's former domain.</summary>
    public static VolumeInfo? TopBehindSockets(DomainDisk disk, IReadOnlyList<VolumeInfo> all, DiskMap disks)
    {
        var names = disk.Layers.Select(layer => layer.Type == "network" ? VolumeAt(layer.Path) : null).ToList();
        var isDisk = !disk.ReadOnly || RecordedIdOf(disk) is not null;
        return isDisk && !names.Contains(null) ? TopOf(new PoolDisk(disk, 0, names), all, disks) : null;
    }

    /// <summary>Whether a path has the form of a disk's or a volume's, in any storage domain.</summary>
    public static bool EndsWithUuid(string path) =>
        DiskLinks.Parse(Path.GetFileName(path)) is not null || VolumeAtEnd().IsMatch(LvmDeviceName.Unescape(path));

    static Guid? RecordedIdOf(DomainDisk disk) => SourceLabel.BranchOf(disk) ?? DiskMetadata.IdOf(disk);

    static VolumeInfo? FindByLayers(PoolDisk disk, IReadOnlyList<VolumeInfo> all, DiskMap disks)
    {
        foreach (var (depth, (id, isDisk)) in disk.Names.OfType<(Guid, bool)>().Index())
        {
            var volume = isDisk ? disks.FindAddress(id) : all.FirstOrDefault(one => one.Uuid == id);
            // A backing volume says nothing about the disk if it is a template, or if its image has several disks.
            if (volume?.Slot is { } slot
                && (depth == 0 || slot.Role != VolumeRole.Shared && (isDisk || disks.TopsIn(slot.Image).Count < 2)))
            {
                if (disk.Xml.ReadOnly)
                {
                    return ReadOnlySourceOf(disk, isDisk ? id : null, volume, disks);
                }
                // Release 1.1.0 put the top's UUID into the path of a disk that had a branch. A snapshot's own path contains '@'.
                var followsDisk = !isDisk || disks.PartOf(volume) == DiskPart.Snapshot
                    && !Path.GetFileName(disk.Layers.First().Path).Contains('@', StringComparison.Ordinal);
                return followsDisk ? disks.TopOf(volume) ?? volume : volume;
            }
        }
        return null;
    }

    static VolumeInfo? ReadOnlySourceOf(PoolDisk disk, Guid? address, VolumeInfo volume, DiskMap disks)
    {
        if (SourceLabel.FollowsDisk(disk.Xml) && disks.PartOf(volume) is DiskPart.Snapshot or DiskPart.Retired)
        {
            return disks.TopOf(volume);
        }
        return disk.Above == 0 && SourceLabel.NamesOtherSnapshot(disk.Xml, address, volume) ? null : volume;
    }

    (Guid Id, bool IsDisk)? NameOf(DomainLayer layer)
    {
        var (path, file) = (layer.Path, Path.GetFileName(layer.Path));
        if (links.Contains(path) || layer.Type == "volume" && path == $"{LibvirtPool}/{file}")
        {
            return links.IsForeign(path) ? null : DiskLinks.Parse(file);
        }
        var plain = path.StartsWith("/dev/mapper/", StringComparison.Ordinal) ? LvmDeviceName.Unescape(path) : path;
        return Path.GetDirectoryName(path) == sockets || plain.Contains($"{pool}", StringComparison.Ordinal) ? VolumeAt(plain) : null;
    }

    static (Guid Id, bool IsDisk)? VolumeAt(string path) =>
        VolumeAtEnd().Match(path) is { Success: true } found ? (Guid.Parse(found.Groups[1].Value), false) : null;

    [GeneratedRegex(@"[/-]([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})(?:\.sock|-spm)?\z")]
    private static partial Regex VolumeAtEnd();
}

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

sealed record SavedDisk(PoolDisk Disk, VolumeInfo? Top, bool IsPresumed = false)
{
    /// <param name="tops">The disks' ids by their top volumes, as this host recorded them when the guest stopped.</param>
    /// <param name="savedAt">When version 1.1.0 saved the guest, in Unix time; null if that is unknown.</param>
    public static SavedDisk Find(
        PoolDisk disk, ImmutableDictionary<Guid, Guid> tops, long? savedAt, IReadOnlyList<VolumeInfo> all, DiskMap map)
    {
        var named = DomainDisks.TopOf(disk.WithoutBacking(), all, map);
        if (tops.TryGetValue(disk.Ids.First(), out var id))
        {
            // The volume may have passed to another disk. A reader can stay on it only if it has become a lower layer.
            var stays = disk.Xml.ReadOnly && named is not null && map.PartOf(named) is not (DiskPart.Top or DiskPart.Template);
            return new(disk, stays ? named : DomainDisks.FindRecorded(disk.Xml, id, disk.Ids.First(), map));
        }
        // A backing volume may lead to another disk. Only a writable one is then refused for having no recorded content.
        if (named is not null || disk.Xml.ReadOnly || DomainDisks.TopOf(disk, all, map) is not { } top)
        {
            return new(disk, named);
        }
        if (disk.Ids.Contains(map.AddressOf(top)))
        {
            return new(disk, top);
        }
        // The element names all the layers that its disk had at the save.
        var above = SnapshotList.ChainOf(top, all).TakeWhile(layer => !disk.Ids.Contains(layer.Uuid));
        return above.Any(layer => layer.Slot?.CreatedUnixSeconds < savedAt) ? new(disk, null) : new(disk, top, IsPresumed: true);
    }
}

static class PortableDisk
{
    public static VolumeInfo? Find(DomainDisk disk, Guid image, DiskMap disks)
    {
        var source = disk.Element.Element("source")!;
        if (SourceLabel.BranchOf(disk) is { } branch)
        {
            return disks.FindRecorded(branch);
        }
        if (Guid.TryParse((string?)source.Attribute("disk"), out var id))
        {
            return disks.FindAddress(id) is { } volume ? disks.TopOf(volume) : null;
        }
        if (source.Attribute("branch") is null && disks.FindAddress(image) is { } found)
        {
            return SourceLabel.NamesOtherSnapshot(disk, image, found) ? null : found;
        }
        // The image's UUID is not the id of a top that is labeled with another one, whatever its name.
        var candidates = disks.TopsIn(image).Where(top => source.Attribute("branch") is not null || disks.IsUnlabeled(top));
        return candidates.Where(top => AliasInXml(top) == PortableXml.AliasOf(disk)).ToList() is [var only] ? only : null;
    }

    public static XElement Element(DomainDisk disk, VolumeInfo top, IReadOnlyList<VolumeInfo> all)
    {
        var (element, id) = (new XElement(disk.Element), DiskMap.Of(all).AddressOf(top));
        var source = new XElement("source", element.Elements("source").Elements("seclabel"), OvirtSpm.Guests.References.RegisteredSource.ContentOptionsOf(disk));
        source.SetAttributeValue("image", disk.ReadOnly ? id : top.Slot!.Image);
        // Earlier releases would take an attribute of its own for an edit, but they ignore a reader's alias.
        var suffix = disk.ReadOnly ? SourceLabel.SuffixOf(id, top) : "";
        source.SetAttributeValue("alias", AliasInXml(top) + suffix is { Length: > 0 } alias ? alias : null);
        if (!disk.ReadOnly && id != top.Slot!.Image)
        {
            source.SetAttributeValue("branch", "yes");
            source.SetAttributeValue("disk", id);
        }
        element.Elements().Where(child => child.Name.LocalName is "source" or "backingStore" or "mirror").Remove();
        element.Add(source);
        return element;
    }

    static string? AliasInXml(VolumeInfo top) => top.Alias is { } alias ? PlainText.Xml(alias) : null;
}

static class PortableXml
{
    public static readonly XName Mark = XName.Get("revision", "urn:ovirt-spm:guest");

    public static Guid? ImageOf(DomainDisk disk) =>
        Guid.TryParse((string?)disk.Element.Element("source")?.Attribute("image"), out var image) ? image : null;

    /// <summary>The disk's id, which differs from its image if it was created on another disk's snapshot.</summary>
    public static Guid? IdOf(DomainDisk disk) =>
        Guid.TryParse((string?)disk.Element.Element("source")?.Attribute("disk"), out var id) ? id : ImageOf(disk);

    /// <summary>Earlier releases identify a disk that shares its image only by its alias.</summary>
    public static bool IsBranchWithoutId(DomainDisk disk) =>
        disk.Element.Element("source") is { } source && source.Attribute("branch") is not null && source.Attribute("disk") is null;

    public static string? AliasOf(DomainDisk disk) =>
        disk.Element.Element("source")?.Attribute("alias") is { } alias ? SourceLabel.WithoutSuffix(alias.Value) : null;

}

static class DiskMetadata
{
    const string NamespacePrefix = "urn:ovirt-spm:run:drive:";

    public static Guid? IdOf(DomainDisk disk)
    {
        if (!StandsForDisk(disk) || disk.Layers is not [var top, ..])
        {
            return null;
        }
        var entry = EntryOf(disk, NameOf(disk));
        return (string?)entry?.Attribute("path") == top.Path && Guid.TryParse((string?)entry.Attribute("disk"), out var id) ? id : null;
    }

    /// <summary>False for a run that began before the registration, because its record may name another disk than the entry.</summary>
    public static bool IsOfRegisteredGuest(DomainDisk disk) =>
        EntryOf(disk, PortableXml.Mark) is not null && EntryOf(disk, NameOf(disk))?.Attribute("registered") is not null;

    static bool StandsForDisk(DomainDisk disk) => !disk.ReadOnly || SourceLabel.FollowsDisk(disk);

    static XName NameOf(DomainDisk disk) => XName.Get("source", NamespacePrefix + disk.Target);

    static XElement? EntryOf(DomainDisk disk, XName name) =>
        disk.Element.Ancestors("domain").Elements("metadata").Elements(name).FirstOrDefault();

}

static class DomainEditor
{
    public static bool FollowsMove(DomainDisk disk, VolumeInfo top, DiskMap disks) =>
        NamesInAnyDomain(disk, top, disks) && !DomainDisks.StandsForOtherDisk(disk, top, disks);

    static bool Mentions(string text, VolumeInfo top, DiskMap disks) => LvmDeviceName.Unescape(text) is var plain
        && (plain.Contains(top.Name, StringComparison.Ordinal) || plain.Contains($".{disks.AddressOf(top)}", StringComparison.Ordinal));

    public static bool NamesInAnyDomain(DomainDisk disk, VolumeInfo top, DiskMap disks)
    {
        // The name of an external snapshot starts like its disk's, but does not end with the UUID.
        if (disk.Layers is not [{ Path: var path }, ..] || !DomainDisks.EndsWithUuid(path) || !Mentions(Path.GetFileName(path), top, disks))
        {
            return false;
        }
        // The id of one disk can be the UUID of another disk's volume.
        var link = DiskLinks.Parse(Path.GetFileName(path));
        if (link is (var address, IsDisk: true)
            && (disks.FindAddress(address)?.Uuid != top.Uuid || DomainDisks.StandsForOtherDisk(disk, top, disks)))
        {
            return false;
        }
        // R52: no guest follows content that a restore has replaced, even if its definition still names that volume.
        if (!disk.ReadOnly || SourceLabel.FollowsDisk(disk))
        {
            return disks.PartOf(top) == DiskPart.Top || disk.ReadOnly && disks.PartOf(top) == DiskPart.Template;
        }
        return !SourceLabel.NamesOtherSnapshot(disk, link?.Id, top);
    }

}

static class DiskLinks
{
    public static (Guid Id, bool IsDisk)? Parse(string name) =>
        name.Length >= 36 && Guid.TryParseExact(name[^36..], "D", out var id) && (name.Length == 36 || name[^37] == '.')
            ? (id, name.Length > 36) : null;
}

static class FormerAnswers
{
    static readonly DomainDisks PoolDisks = new(new("/absent/disks", "/absent/store"), Guid.AllBitsSet, "/absent");

    public static string Of(DomainXml domain, Guid disk, long savedAt, DiskMap map, Func<VolumeInfo?, string> name)
    {
        var (element, all, path) = (domain.Disks[0], map.Volumes, PoolDisks.Of(domain).SingleOrDefault());
        var top = path is null ? null : DomainDisks.TopOf(path, all, map);
        List<string> answers = [name(PortableXml.ImageOf(element) is { } image ? PortableDisk.Find(element, image, map) : top)];
        if (path is not null)
        {
            SavedDisk[] saved =
            [
                SavedDisk.Find(path, [KeyValuePair.Create(path.Ids.First(), disk)], null, all, map),
                SavedDisk.Find(path, [], null, all, map),
                SavedDisk.Find(path, [], savedAt, all, map),
            ];
            answers.Add("saved " + string.Join(',', saved.Select(one => name(one.Top) + (one.IsPresumed ? "?" : ""))));
        }
        if (element.Layers is not [] && DomainDisks.TopBehindSockets(element, all, map) is { } behind)
        {
            answers.Add($"behind {name(behind)}");
        }
        answers.AddRange(all.Where(one => DomainEditor.NamesInAnyDomain(element, one, map)).Select(one => $"names {name(one)}"));
        answers.AddRange(all.Where(one => DomainEditor.FollowsMove(element, one, map)).Select(one => $"follows {name(one)}"));
        return string.Join(' ', answers);
    }
}

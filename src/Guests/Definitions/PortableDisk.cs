using System.Xml.Linq;
using OvirtSpm.Guests.Attachments;
using OvirtSpm.Guests.Libvirt;

namespace OvirtSpm.Guests.Definitions;

/// <summary>Writes a disk element of a registered definition, and finds the volume that one stands for.</summary>
static class PortableDisk
{
    /// <remarks>Earlier releases recorded no id for a disk that shares its image, so only its alias identifies it.</remarks>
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
        var source = new XElement("source", element.Elements("source").Elements("seclabel"), DomainEditor.ContentOptionsOf(disk));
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

    /// <summary>Marks disks that only their aliases identify, as 1.1.0 does, so that they are found once they have labels.</summary>
    public static DomainXml MarkBranches(DomainXml recorded, ICollection<string> targets) => PortableXml.Edit(recorded, copy =>
    {
        foreach (var disk in copy.Disks.Where(disk => targets.Contains(disk.Target)))
        {
            disk.Element.Element("source")!.SetAttributeValue("branch", "yes");
        }
    });

    /// <summary>oVirt and earlier releases may have stored any text as an alias.</summary>
    static string? AliasInXml(VolumeInfo top) => top.Alias is { } alias ? PlainText.Xml(alias) : null;
}

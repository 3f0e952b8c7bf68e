using System.Xml.Linq;

namespace OvirtSpm.Guests.References;

/// <summary>R52: the entry in a domain's metadata that records which disk a source without a permanent path stands for.</summary>
/// <remarks>
/// Such a source names a volume, which a merge can pass to another disk. The id cannot be part of the NBD export name, because a live
/// merge writes that name into a qcow2 header, where version 1.1.0 would refuse it. Each drive has an entry, which counts only while the
/// drive has that source. Its namespace starts like that of a run, so that every version leaves it out of registered definitions.
/// <code>
/// &lt;source xmlns="urn:ovirt-spm:run:drive:vda" path="SOCKET" disk="ID" [registered="yes"]/&gt;
/// </code>
/// </remarks>
static class DriveEntry
{
    const string NamespacePrefix = MetadataEntries.RunPrefix + "drive:";

    /// <summary>The reader of a snapshot or a template needs no entry.</summary>
    public static bool AppliesTo(DomainDisk disk) => !disk.ReadOnly || SourceLabel.FollowsDisk(disk);

    /// <returns>Null if nothing is recorded, and the empty UUID if the disk was already deleted when its source was recorded.</returns>
    public static Guid? DiskOf(DomainDisk disk)
    {
        if (!AppliesTo(disk) || disk.Layers is not [var top, ..])
        {
            return null;
        }
        var entry = MetadataOf(disk, NameOf(disk));
        if ((string?)entry?.Attribute("path") != top.Path)
        {
            return null;
        }
        return Guid.TryParse((string?)entry.Attribute("disk"), out var id) ? id : null;
    }

    /// <summary>Whether an external snapshot covers the source that was recorded.</summary>
    public static bool IsCovered(DomainDisk disk) =>
        disk.Layers.Skip(1).Any(layer => layer.Path == (string?)MetadataOf(disk, NameOf(disk))?.Attribute("path"));

    /// <summary>False for a run that began before the registration, because its record may name another disk than the entry.</summary>
    public static bool IsOfRegisteredGuest(DomainDisk disk) =>
        HasRevision(disk) && MetadataOf(disk, NameOf(disk))?.Attribute("registered") is not null;

    public static XName NameOf(DomainDisk disk) => XName.Get("source", NamespacePrefix + disk.Target);

    /// <summary>The attributes of an entry that records this disk id for the drive's present source.</summary>
    public static List<XAttribute> ContentFor(DomainDisk disk, Guid id)
    {
        List<XAttribute> attributes = [new("path", disk.Layers[0].Path), new("disk", id)];
        if (HasRevision(disk))
        {
            attributes.Add(new("registered", "yes"));
        }
        return attributes;
    }

    /// <summary>The entries whose drives have been removed, or have got other sources.</summary>
    public static IEnumerable<XName> Leftovers(DomainXml domain)
    {
        var names = domain.Root.Elements("metadata").Elements().Select(entry => entry.Name);
        var entries = names.Where(name => name.NamespaceName.StartsWith(NamespacePrefix, StringComparison.Ordinal));
        return entries.Except(domain.Disks.Where(disk => DiskOf(disk) is not null || IsCovered(disk)).Select(NameOf));
    }

    /// <summary>Replaces a drive in XML that is about to be defined, and records its disk if the new source needs that.</summary>
    public static void ReplaceDrive(DomainXml domain, DomainDisk drive, XElement element, Guid id)
    {
        drive.Element.ReplaceWith(element);
        var disk = new DomainDisk(element);
        if (disk.Layers is [{ Type: "network" }, ..] && AppliesTo(disk))
        {
            MetadataEntries.Set(domain, NameOf(drive), ContentFor(disk, id));
        }
    }

    static bool HasRevision(DomainDisk disk) => MetadataOf(disk, MetadataEntries.Revision) is not null;

    static XElement? MetadataOf(DomainDisk disk, XName name) =>
        disk.Element.Ancestors("domain").Elements("metadata").Elements(name).FirstOrDefault();
}

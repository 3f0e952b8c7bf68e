using System.Xml.Linq;

namespace OvirtSpm.Guests.Records;

/// <summary>The external snapshots that libvirt has put above the pool's disks in a definition.</summary>
static class Overlays
{
    public static bool Covers(DomainDisk disk) => disk.Layers is [var top, ..] && !DiskPaths.EndsWithUuid(top.Path)
        && disk.Layers.Any(layer => DiskPaths.EndsWithUuid(layer.Path));

    /// <returns>A copy whose drives name the pool's disks directly.</returns>
    public static DomainXml Remove(DomainXml domain) => PortableXml.Edit(domain, copy =>
    {
        foreach (var drive in copy.Disks.Where(Covers).Select(disk => disk.Element))
        {
            var below = drive.Descendants("backingStore").First(image => DiskPaths.EndsWithUuid(DomainLayer.Of(image).Path));
            drive.SetAttributeValue("type", (string?)below.Attribute("type"));
            drive.Element("driver")?.SetAttributeValue("type", DomainLayer.Of(below).Format);
            drive.Element("source")!.ReplaceWith(below.Element("source"));
            drive.Element("backingStore")!.ReplaceWith(below.Element("backingStore"));
        }
    });

    /// <returns>A copy of <paramref name="next"/> that has the covered drives of this host's definition.</returns>
    public static DomainXml Carry(DomainXml local, DomainXml next) => PortableXml.Edit(next, copy =>
    {
        foreach (var drive in local.Disks.Where(Covers))
        {
            copy.Disks.First(disk => disk.Target == drive.Target).Element.ReplaceWith(new XElement(drive.Element));
            var entry = local.Root.Element("metadata")?.Element(DriveEntry.NameOf(drive));
            MetadataEntries.Set(copy, DriveEntry.NameOf(drive), entry?.Attributes().Where(one => !one.IsNamespaceDeclaration).ToList());
        }
    });
}

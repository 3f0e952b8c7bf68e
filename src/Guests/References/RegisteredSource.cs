using System.Xml.Linq;

namespace OvirtSpm.Guests.References;

/// <summary>Reads and writes the source of a disk in a registered definition.</summary>
/// <remarks><code>
/// &lt;source image="UUID" alias="NAME" [branch="yes" disk="ID"]/&gt;
/// </code></remarks>
static class RegisteredSource
{
    public static Guid? ImageOf(XElement? source) => UuidIn(source?.Attribute("image"));

    public static Guid? DiskOf(DomainDisk disk) => UuidIn(AttributeOf(disk, "disk"));

    public static bool IsMarkedAsBranch(DomainDisk disk) => AttributeOf(disk, "branch") is not null;

    /// <summary>The alias with its <see cref="SourceLabel"/>.</summary>
    public static string? LabeledAliasOf(DomainDisk disk) => AttributeOf(disk, "alias")?.Value;

    public static string? AliasOf(DomainDisk disk) => LabeledAliasOf(disk) is { } alias ? SourceLabel.WithoutSuffix(alias) : null;

    /// <summary>oVirt and earlier releases may have stored any text as an alias.</summary>
    public static string? AliasInXml(string? alias) => alias is null ? null : PlainText.Xml(alias);

    /// <summary>The children of a disk's source without which the guest would read other bytes.</summary>
    public static IEnumerable<XElement> ContentOptionsOf(DomainDisk disk) =>
        disk.Element.Elements("source").Elements().Where(child => child.Name.LocalName is "encryption" or "slices");

    /// <summary>A copy of a disk element that names this volume in the registered form.</summary>
    public static XElement Element(DomainDisk disk, VolumeInfo top, DiskMap disks)
    {
        var element = new XElement(disk.Element);
        var source = new XElement("source", element.Elements("source").Elements("seclabel"), ContentOptionsOf(disk));
        var id = disks.AddressOf(top);
        if (disk.ReadOnly)
        {
            // Earlier releases would take an attribute of its own for an edit, but they ignore a reader's alias.
            SetNames(source, id, AliasInXml(top.Alias) + SourceLabel.SuffixOf(id, top));
        }
        else
        {
            SetNames(source, top.Slot!.Image, AliasInXml(top.Alias));
        }
        if (!disk.ReadOnly && id != top.Slot!.Image)
        {
            source.SetAttributeValue("branch", "yes");
            source.SetAttributeValue("disk", id);
        }
        element.Elements().Where(child => child.Name.LocalName is "source" or "backingStore" or "mirror").Remove();
        element.Add(source);
        return element;
    }

    /// <summary>The source of a disk that has an image of its own.</summary>
    public static XElement Of(Guid image) => new("source", new XAttribute("image", image));

    /// <summary>Makes a source name a disk that has an image of its own. Its children stay.</summary>
    public static void Redirect(XElement source, string image, string? alias)
    {
        source.ReplaceAttributes(new XAttribute("image", image));
        source.SetAttributeValue("alias", AliasInXml(alias));
    }

    public static void RemoveAlias(DomainDisk disk) => disk.Element.Elements("source").Attributes("alias").Remove();

    /// <summary>An element that finds the disk with this id in whichever image it is. The id is also its target.</summary>
    public static XElement ElementFor(Guid id)
    {
        var source = Of(id);
        source.SetAttributeValue("disk", id);
        return new XElement("disk", source, new XElement("target", new XAttribute("dev", id)));
    }

    /// <summary>A definition with only this disk element, with which a node is asked whether it has the disk.</summary>
    public static string QueryFor(string disk) =>
        $"<domain><name>query</name><uuid>{Guid.AllBitsSet}</uuid><devices>{disk}</devices></domain>";

    /// <summary>Asks for the disk or snapshot with this address.</summary>
    public static string QueryFor(Guid address) => QueryFor($"<disk>{Of(address)}<target dev='vda'/></disk>");

    static void SetNames(XElement source, Guid image, string? alias)
    {
        source.SetAttributeValue("image", image);
        source.SetAttributeValue("alias", string.IsNullOrEmpty(alias) ? null : alias);
    }

    static XAttribute? AttributeOf(DomainDisk disk, string name) => disk.Element.Element("source")?.Attribute(name);

    static Guid? UuidIn(XAttribute? attribute) => Guid.TryParse(attribute?.Value, out var uuid) ? uuid : null;
}

using System.Xml.Linq;

namespace OvirtSpm.Guests.References;

/// <summary>Our entries in the <c>metadata</c> element of a domain.</summary>
static class MetadataEntries
{
    /// <summary>The start of the namespaces of the entries that are valid only on one host, or for one run.</summary>
    public const string RunPrefix = "urn:ovirt-spm:run:";

    /// <summary>H8: the revision of the registered definition from which the XML was rendered.</summary>
    public static readonly XName Revision = XName.Get("revision", "urn:ovirt-spm:guest");

    public static bool BelongsToRun(XElement entry) => entry.Name.NamespaceName.StartsWith(RunPrefix, StringComparison.Ordinal);

    /// <param name="content">The entry's text or attributes. Null removes it.</param>
    public static void Set(DomainXml domain, XName entry, object? content)
    {
        if (domain.Root.Element("metadata") is not { } metadata)
        {
            metadata = new XElement("metadata");
            domain.Root.Element("uuid")!.AddAfterSelf(metadata);
        }
        metadata.Elements(entry).Remove();
        if (content is not null)
        {
            metadata.Add(new XElement(entry, new XAttribute(XNamespace.Xmlns + "spm", entry.NamespaceName), content));
        }
        domain.Root.Elements("metadata").Where(element => !element.HasElements).Remove();
    }
}

using System.Xml.Linq;

namespace OvirtSpm.Guests.References;

/// <summary>Our entries in the <c>metadata</c> element of a domain.</summary>
static class MetadataEntries
{
    /// <summary>The start of the namespaces of the entries that are valid only on one host, or for one run.</summary>
    public const string RunPrefix = "urn:ovirt-spm:run:";

    /// <summary>H8: the revision of the registered definition from which the XML was rendered.</summary>
    public static readonly XName Revision = XName.Get("revision", "urn:ovirt-spm:guest");

    /// <summary>The mark of a guest that the SPM restarts. Unlike a field of the record, it survives a write by version 1.3.0.</summary>
    public static readonly XName Restart = XName.Get("restart", "urn:ovirt-spm:restart");

    public static bool BelongsToRun(XElement entry) => entry.Name.NamespaceName.StartsWith(RunPrefix, StringComparison.Ordinal);

    public static XElement Create(XName entry, object content) =>
        new(entry, new XAttribute(XNamespace.Xmlns + "spm", entry.NamespaceName), content);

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
            metadata.Add(Create(entry, content));
        }
        domain.Root.Elements("metadata").Where(element => !element.HasElements).Remove();
    }
}

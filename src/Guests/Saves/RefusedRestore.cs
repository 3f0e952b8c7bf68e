using System.Xml.Linq;

namespace OvirtSpm.Guests.Saves;

/// <summary>G7: carries the refusal of a managed save from the hook's <c>restore</c> call to its <c>prepare</c> call.</summary>
/// <remarks>If the restore call fails, libvirt 11.3 deletes the saved memory. If the prepare call fails, it keeps it.</remarks>
static class RefusedRestore
{
    static readonly XName Name = XName.Get("refused", "urn:ovirt-spm:restore");

    /// <returns>The XML that the restore call prints. libvirt uses it for this start only.</returns>
    public static string Mark(DomainXml saved, string reason)
    {
        var root = new XElement(saved.Root);
        root.Elements("metadata").Remove();
        root.Add(new XElement("metadata", new XElement(Name, PlainText.Xml(reason))));
        return root.ToString(SaveOptions.DisableFormatting);
    }

    public static void ThrowIfMarked(DomainXml starting)
    {
        if (starting.Root.Element("metadata")?.Element(Name) is { } reason)
        {
            throw Refusal.Conflict(reason.Value);
        }
    }
}

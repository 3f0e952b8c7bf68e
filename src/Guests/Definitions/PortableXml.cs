using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Xml.Linq;
using OvirtSpm.Guests.Libvirt;

namespace OvirtSpm.Guests.Definitions;

/// <summary>A libvirt definition that is valid on every host: its pool disks have <c>&lt;source image='UUID'/&gt;</c>.</summary>
static class PortableXml
{
    /// <summary>H8: the element in <c>&lt;metadata&gt;</c> that holds the revision from which a definition was rendered.</summary>
    public static readonly XName Mark = XName.Get("revision", "urn:ovirt-spm:guest");

    public static string? RevisionOf(DomainXml domain) => domain.Root.Element("metadata")?.Element(Mark)?.Value.Trim();

    /// <summary>Whether a record's XML, or a file that was rendered from it, has the content of that revision.</summary>
    public static bool HasRevision(DomainXml domain, string revision) =>
        revision.EndsWith(RevisionOf(domain) ?? Fingerprint(domain), StringComparison.Ordinal);

    public static Guid? ImageOf(DomainDisk disk) =>
        Guid.TryParse((string?)disk.Element.Element("source")?.Attribute("image"), out var image) ? image : null;

    /// <summary>The disk's id, which differs from its image if it was created on another disk's snapshot.</summary>
    public static Guid? IdOf(DomainDisk disk) =>
        Guid.TryParse((string?)disk.Element.Element("source")?.Attribute("disk"), out var id) ? id : ImageOf(disk);

    /// <summary>Earlier releases identify a disk that shares its image only by its alias.</summary>
    public static bool IsBranchWithoutId(DomainDisk disk) =>
        disk.Element.Element("source") is { } source && source.Attribute("branch") is not null && source.Attribute("disk") is null;

    public static string? AliasOf(DomainDisk disk) =>
        disk.Element.Element("source")?.Attribute("alias") is { } alias ? Attachments.SourceLabel.WithoutSuffix(alias.Value) : null;

    public static IEnumerable<DomainDisk> WritableDisks(DomainXml domain) =>
        domain.Disks.Where(disk => !disk.ReadOnly && ImageOf(disk) is not null);

    /// <summary>A definition with only this disk element, with which a node is asked whether it has the disk.</summary>
    public static string QueryFor(string disk) =>
        $"<domain><name>query</name><uuid>{Guid.AllBitsSet}</uuid><devices>{disk}</devices></domain>";

    public static void RequireTargets(DomainXml domain)
    {
        if (domain.Disks.CountBy(disk => disk.Target).Any(same => same.Value > 1 || same.Key.Length == 0))
        {
            throw Refusal.Invalid($"each disk of domain '{domain.Name}' needs a <target dev='…'/> of its own.");
        }
    }

    public static IEnumerable<XElement> EmulatedTpms(XElement root) =>
        root.Elements("devices").Elements("tpm").Elements("backend").Where(backend => (string?)backend.Attribute("type") == "emulator");

    /// <summary>Returns a changed, indented copy. Pacemaker's agent expects the name on a line of its own.</summary>
    public static DomainXml Edit(DomainXml domain, Action<DomainXml> change)
    {
        var copy = DomainXml.Parse($"{domain.Root}");
        change(copy);
        return DomainXml.Parse($"{XElement.Parse($"{copy.Root}")}");
    }

    /// <param name="revision">Null removes the mark.</param>
    public static void SetRevision(DomainXml domain, string? revision) => SetMetadata(domain, Mark, revision);

    /// <param name="content">The entry's text or attributes. Null removes it.</param>
    public static void SetMetadata(DomainXml domain, XName entry, object? content)
    {
        if (domain.Root.Element("metadata") is not { } metadata)
        {
            domain.Root.Element("uuid")!.AddAfterSelf(metadata = new XElement("metadata"));
        }
        metadata.Elements(entry).Remove();
        metadata.Add(content is null ? null : new XElement(entry, new XAttribute(XNamespace.Xmlns + "spm", entry.NamespaceName), content));
        domain.Root.Elements("metadata").Where(element => !element.HasElements).Remove();
    }

    /// <summary>Replaces or adds the disk with this target. Null removes it.</summary>
    public static void SetDisk(DomainXml domain, string target, DomainDisk? disk)
    {
        var old = domain.Disks.FirstOrDefault(one => one.Target == target && one.Element.Parent is not null);
        var element = disk is null ? null : new XElement(disk.Element);
        if (element?.Element("address") is { } address)
        {
            DeviceLayout.AvoidClash(address, [.. domain.Root.Descendants("address").Where(other => other.Parent != old?.Element)]);
        }
        // libvirt refuses a boot order that another device has, or that stands beside one in <os>.
        element?.Elements("boot").Where(boot => domain.Root.Descendants("boot")
            .Any(other => other.Parent != old?.Element && (other.Parent!.Name == "os" || XNode.DeepEquals(other, boot)))).Remove();
        if (old is not null)
        {
            old.Element.ReplaceWith(element);
        }
        else
        {
            domain.Root.Element("devices")!.Add(element);
        }
    }

    /// <summary>Removes what belongs to one run, and keeps libvirt from deleting the TPM of a transient domain.</summary>
    public static void Clean(DomainXml domain)
    {
        domain.Root.SetAttributeValue("id", null);
        domain.Root.Elements("metadata").Elements()
            .Where(entry => entry.Name.NamespaceName.StartsWith(SavedGuests.NamespacePrefix, StringComparison.Ordinal)).Remove();
        SetRevision(domain, null);
        EmulatedTpms(domain.Root).ToList().ForEach(backend => backend.SetAttributeValue("persistent_state", "yes"));
    }

    /// <summary>Ignores what differs between hosts or after a snapshot, and the order of attributes and of unlike elements.</summary>
    public static string Fingerprint(DomainXml portable)
    {
        var plain = Edit(portable, copy =>
        {
            foreach (var disk in copy.Disks.Where(disk => ImageOf(disk) is not null).Select(disk => disk.Element))
            {
                disk.Attributes("type").Concat(disk.Elements("driver").Attributes("type"))
                    .Concat(disk.Elements("source").Attributes("alias")).Remove();
            }
        });
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{Sorted(plain.Root)}")))[..12];

        static XElement Sorted(XElement element) => new(
            element.Name,
            element.Attributes().Where(one => !one.IsNamespaceDeclaration).OrderBy(one => $"{one.Name}", StringComparer.Ordinal),
            element.HasElements ? element.Elements().OrderBy(one => $"{one.Name}", StringComparer.Ordinal).Select(Sorted) : element.Value);
    }

    /// <summary>The fingerprint keeps a revision from recurring with other XML after the guest was registered anew.</summary>
    public static GuestRecord Revise(GuestRecord? before, DomainXml portable)
    {
        var (xml, print) = ($"{portable.Root}", Fingerprint(portable));
        _ = long.TryParse(before?.Revision.Split('-')[0], CultureInfo.InvariantCulture, out var count);
        var revision = before?.Revision == $"{count}-{print}" ? before.Revision : $"{count + 1}-{print}";
        return before is null ? new(xml, revision) : before with { Xml = xml, Revision = revision };
    }
}

using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Xml.Linq;

namespace OvirtSpm.Guests.Records;

/// <summary>A libvirt definition that is valid on every host: its pool disks have <c>&lt;source image='UUID'/&gt;</c>.</summary>
static class PortableXml
{
    public static string? RevisionOf(DomainXml domain) => domain.Root.Element("metadata")?.Element(MetadataEntries.Revision)?.Value.Trim();

    /// <summary>Whether a record's XML, or a file that was rendered from it, has the content of that revision.</summary>
    public static bool HasRevision(DomainXml domain, string revision) =>
        revision.EndsWith(RevisionOf(domain) ?? Fingerprint(domain), StringComparison.Ordinal);

    public static IEnumerable<DomainDisk> WritableDisks(DomainXml domain) =>
        domain.Disks.Where(disk => !disk.ReadOnly && ImageReference.Of(disk) is not null);

    public static IEnumerable<ImageReference> WritableReferences(DomainXml domain) =>
        domain.Disks.Where(disk => !disk.ReadOnly).Select(ImageReference.Of).OfType<ImageReference>();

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
    public static void SetRevision(DomainXml domain, string? revision) => MetadataEntries.Set(domain, MetadataEntries.Revision, revision);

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
        domain.Root.Elements("metadata").Elements().Where(MetadataEntries.BelongsToRun).Remove();
        SetRevision(domain, null);
        EmulatedTpms(domain.Root).ToList().ForEach(backend => backend.SetAttributeValue("persistent_state", "yes"));
    }

    /// <summary>
    /// Ignores the restart mark, what differs between hosts or snapshots, and the order of attributes and unlike elements.
    /// </summary>
    public static string Fingerprint(DomainXml portable)
    {
        var plain = Edit(RestartMark.With(portable, isMarked: false), copy =>
        {
            foreach (var disk in copy.Disks.Where(disk => ImageReference.Of(disk) is not null))
            {
                disk.Element.Attributes("type").Concat(disk.Element.Elements("driver").Attributes("type")).Remove();
                RegisteredSource.RemoveAlias(disk);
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
        portable = ErrorPolicy.Corrected(portable);
        var (xml, print) = ($"{portable.Root}", Fingerprint(portable));
        _ = long.TryParse(before?.Revision.Split('-')[0], CultureInfo.InvariantCulture, out var count);
        var next = $"{count + 1}-{print}";
        return before is null ? new(xml, next) : before with { Xml = xml, Revision = HasContent(before, print) ? before.Revision : next };
    }

    /// <summary>G10: correcting the error policy keeps a record's revision, which then matches the uncorrected XML.</summary>
    /// <remarks>A caller enforces a new revision by passing one without a fingerprint.</remarks>
    static bool HasContent(GuestRecord record, string print) => record.Revision.Split('-') is [_, var own]
        && (own == print || Fingerprint(ErrorPolicy.Corrected(DomainXml.Parse(record.Xml))) == print);
}

using System.Xml.Linq;

namespace OvirtSpm.Guests.Records;

/// <summary>The controllers, addresses and order of a definition's devices, which libvirt arranges by itself.</summary>
static class DeviceLayout
{
    /// <summary>The units of an IDE channel, and those that every model of a SATA or SCSI controller has.</summary>
    const int IdeUnits = 2, OtherUnits = 6;

    public static XElement? ScsiController(DomainXml domain, string? index) =>
        ControllersOf(domain).FirstOrDefault(controller => KeyOf(controller) == ("scsi", index));

    /// <summary>Changes or removes an address that another device has.</summary>
    /// <remarks>libvirt finds a free PCI address, but derives a drive's address from its target, even if that one is taken.</remarks>
    public static void AvoidClash(XElement address, IReadOnlyList<XElement> others)
    {
        var bus = BusOf(address);
        var units = bus switch
        {
            "ide" => IdeUnits,
            "sata" or "scsi" => OtherUnits,
            _ => 0,
        };
        for (var unit = 0; others.Any(other => XNode.DeepEquals(other, address) && BusOf(other) == bus); unit++)
        {
            if (unit == units)
            {
                address.Remove();
                return;
            }
            address.SetAttributeValue("unit", unit);
        }
    }

    /// <summary>Ignores what libvirt changes for a new disk: it sorts the disks, and adds a controller if none has room.</summary>
    public static bool DifferOnlyInLayout(DomainXml portable, DomainXml other)
    {
        var known = ControllersOf(portable).Select(KeyOf).ToHashSet();
        DomainXml Normalized(DomainXml domain) => PortableXml.Edit(domain, copy =>
        {
            var disks = copy.Disks.OrderBy(disk => disk.Target, StringComparer.Ordinal).Select(disk => disk.Element).ToList();
            ControllersOf(copy).Where(controller => !known.Contains(KeyOf(controller))).Concat(disks).Remove();
            copy.Root.Element("devices")!.Add(disks);
        });

        return SortedFingerprint(Normalized(portable)) == SortedFingerprint(Normalized(other));
    }

    /// <summary>A fingerprint that ignores the order of the controllers, which a migration with <c>--persistent</c> changes.</summary>
    /// <remarks>Revisions keep the unsorted fingerprint, because 1.1.0 checks them too.</remarks>
    public static string SortedFingerprint(DomainXml portable) => PortableXml.Fingerprint(PortableXml.Edit(portable, copy =>
    {
        var controllers = ControllersOf(copy).OrderBy(one => $"{KeyOf(one)}", StringComparer.Ordinal).ToList();
        controllers.Remove();
        copy.Root.Element("devices")?.Add(controllers);
    }));

    /// <summary>Each bus numbers its drives by itself. A host device with a drive address is on the SCSI bus.</summary>
    static string? BusOf(XElement address) =>
        address.Attribute("type")?.Value == "drive" ? address.Parent!.Element("target")?.Attribute("bus")?.Value ?? "scsi" : null;

    static IEnumerable<XElement> ControllersOf(DomainXml domain) => domain.Root.Elements("devices").Elements("controller");

    static (string?, string?) KeyOf(XElement controller) => (controller.Attribute("type")?.Value, controller.Attribute("index")?.Value);
}

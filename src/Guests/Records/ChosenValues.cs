using System.Xml.Linq;

namespace OvirtSpm.Guests.Records;

/// <summary>Completes a file's definition with the values that libvirt chooses once, and that must not change between starts.</summary>
static class ChosenValues
{
    /// <param name="uuid">Is called only if the XML has none.</param>
    public static async Task<DomainXml> ParseAsync(string xml, Func<string, Task<Guid>> uuid)
    {
        var root = DomainXml.ParseElement(xml);
        if (root.Element("uuid") is null && root.Element("name") is { } name)
        {
            name.AddAfterSelf(new XElement("uuid", await uuid(name.Value)));
        }
        return DomainXml.Parse($"{root}");
    }

    /// <summary>Adds the machine's version, the MAC addresses, and the PCI addresses of cards and disks, where the file has none.</summary>
    /// <param name="complete">An earlier definition of the guest, or libvirt's version of this one.</param>
    public static DomainXml Add(DomainXml file, DomainXml complete) => PortableXml.Edit(file, copy =>
    {
        if (IsVersionOf(copy.Machine, complete.Machine))
        {
            copy.Root.Element("os")?.Element("type")?.SetAttributeValue("machine", complete.Machine);
        }
        AddMacs(Cards(copy), Cards(complete));
        if (copy.Machine == complete.Machine)
        {
            AddAddresses(copy, complete);
        }
    });

    static bool IsVersionOf(string wanted, string chosen) => wanted switch
    {
        "" => chosen != "",
        "pc" => chosen.StartsWith("pc-i440fx-", StringComparison.Ordinal),
        "q35" => chosen.StartsWith("pc-q35-", StringComparison.Ordinal),
        _ => chosen.StartsWith($"{wanted}-", StringComparison.Ordinal),
    };

    static List<XElement> Cards(DomainXml domain) => [.. domain.Root.Elements("devices").Elements("interface")];

    static string? MacOf(XElement card) => card.Element("mac")?.Attribute("address")?.Value.ToLowerInvariant();

    static string NetworkOf(XElement card) => $"{card.Attribute("type")} {string.Join(' ', card.Elements("source").Attributes())}";

    /// <summary>A card keeps the address that it had on its network. The others get the remaining ones in their order.</summary>
    static void AddMacs(List<XElement> cards, List<XElement> earlier)
    {
        var unused = earlier.FindAll(one => MacOf(one) is { } mac && !cards.Exists(card => MacOf(card) == mac));
        foreach (var likeness in new Func<XElement, string>[] { card => $"{NetworkOf(card)} {card.Element("model")}", NetworkOf, _ => "" })
        {
            foreach (var card in cards.Where(card => card.Element("mac") is null))
            {
                if (unused.Find(one => likeness(one) == likeness(card)) is { } former)
                {
                    card.AddFirst(new XElement(former.Element("mac")!));
                    unused.Remove(former);
                }
            }
        }
    }

    static void AddAddresses(DomainXml file, DomainXml complete)
    {
        // A file that places any device itself may need the slots that the others have had.
        if (file.Root.Element("devices") is not { } devices || devices.Elements().Any(device => PciAddressOf(device) is not null))
        {
            return;
        }
        var earlier = complete.Root.Elements("devices").Elements().ToList();
        var isAnyPlaced = false;
        foreach (var device in devices.Elements().Where(device => device.Element("address") is null))
        {
            if (IdentityOf(device) is { } identity && PciAddressOf(earlier.Find(one => IdentityOf(one) == identity)) is { } address)
            {
                device.Add(new XElement(address));
                isAnyPlaced = true;
            }
        }
        // The addresses name these buses.
        var given = devices.Elements().Where(IsBus).Select(bus => (string?)bus.Attribute("index") ?? "0").ToList();
        if (isAnyPlaced)
        {
            devices.Add(earlier.Where(one => IsBus(one) && !given.Contains((string?)one.Attribute("index") ?? "0")).Select(Bare));
        }
    }

    static bool IsBus(XElement device) => device.Name == "controller" && (string?)device.Attribute("type") == "pci";

    /// <summary>libvirt places a bus by its index, so the file can be completed again.</summary>
    static XElement Bare(XElement bus) => new("controller", bus.Attributes());

    static XElement? PciAddressOf(XElement? device) =>
        device?.Element("address") is { } address && (string?)address.Attribute("type") == "pci" ? address : null;

    /// <summary>A card of another model may need another kind of slot.</summary>
    static string? IdentityOf(XElement device) => device.Name.LocalName switch
    {
        "interface" when MacOf(device) is { } mac => $"{mac} {(string?)device.Element("model")?.Attribute("type") ?? "rtl8139"}",
        "disk" => (string?)device.Element("target")?.Attribute("dev"),
        _ => null,
    };
}

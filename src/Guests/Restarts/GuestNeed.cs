using System.Globalization;
using System.Net;
using System.Xml.Linq;

namespace OvirtSpm.Guests.Restarts;

enum NeedKind { Libvirt, Path, Interface, Network, Address, Secret, Cpu }

/// <summary>H31: something that a guest needs from its host, apart from memory and the pool's disks.</summary>
sealed record GuestNeed(NeedKind Kind, string Name)
{
    public static GuestNeed Libvirt { get; } = new(NeedKind.Libvirt, "");

    /// <summary>Why a host without it cannot start the guest.</summary>
    public string Lack => Kind switch
    {
        NeedKind.Libvirt => "its libvirt does not answer",
        NeedKind.Path => $"it lacks {Name}",
        NeedKind.Interface => $"it lacks the bridge or interface {Name}",
        NeedKind.Network => $"its libvirt has no active network '{Name}'",
        NeedKind.Address => $"it lacks the address {Name}",
        NeedKind.Cpu => $"its CPU differs in its model or features from {Name}, which the guest passes through",
        _ => $"its libvirt lacks the secret {Name}",
    };

    /// <summary>The form in a <see cref="FitRequest"/>.</summary>
    public string Text => $"{Kind}:{Name}";

    /// <returns>Null for a need that this release does not know.</returns>
    public static GuestNeed? Parse(string? text)
    {
        if (text?.Split(':', 2) is not [var word, var name] || !Enum.GetNames<NeedKind>().Contains(word))
        {
            return null;
        }
        var kind = Enum.Parse<NeedKind>(word);
        return kind == NeedKind.Address && !IsOfOneHost(name) ? null : new(kind, name);
    }

    public static List<GuestNeed> Of(DomainXml domain)
    {
        var devices = domain.Root.Elements("devices");
        var cards = devices.Elements("interface");
        IEnumerable<string> SourcesOf(string type, string attribute) =>
            Values(cards.Where(card => (string?)card.Attribute("type") == type).Elements("source").Attributes(attribute));

        var secrets = devices.Descendants("secret").Attributes("uuid").Concat(devices.Descendants("encryption").Attributes("secret"));
        var displays = devices.Elements("graphics");
        var addresses = Values(displays.Attributes("listen").Concat(displays.Elements("listen").Attributes("address")));
        IEnumerable<GuestNeed> needs =
        [
            .. PathsOf(domain).Where(Path.IsPathRooted).Select(path => new GuestNeed(NeedKind.Path, path)),
            .. SourcesOf("bridge", "bridge").Concat(SourcesOf("direct", "dev")).Select(name => new GuestNeed(NeedKind.Interface, name)),
            .. SourcesOf("network", "network").Select(name => new GuestNeed(NeedKind.Network, name)),
            .. addresses.Where(IsOfOneHost).Select(address => new GuestNeed(NeedKind.Address, address)),
            .. Values(secrets).Select(uuid => new GuestNeed(NeedKind.Secret, uuid)),
        ];
        return [.. needs.Distinct()];
    }

    static IEnumerable<string> PathsOf(DomainXml domain)
    {
        var devices = domain.Root.Elements("devices");
        // The pool's disks have no path in a record.
        var media = domain.Disks.Where(disk => disk.Layers is [{ Type: "file" or "block" }, ..] && !IsOptional(disk.Element));
        var firmware = domain.Root.Elements("os").Elements().Where(one => one.Name.LocalName is "loader" or "kernel" or "initrd" or "dtb");
        var folders = devices.Elements("filesystem").Elements("source").Attributes("dir");
        var passed = devices.Elements().Where(one => one.Name == "hostdev" || (string?)one.Attribute("type") == "hostdev");
        return
        [
            .. media.Select(disk => disk.Layers[0].Path), .. firmware.Concat(devices.Elements("emulator")).Select(one => one.Value.Trim()),
            .. Values(folders), .. passed.Where(one => !IsOptional(one)).Elements("source").Elements("address").Select(DevicePathOf),
        ];
    }

    /// <returns>An empty text for a device that is neither PCI nor mediated.</returns>
    static string DevicePathOf(XElement address)
    {
        if (address.Attribute("uuid") is { } mediated)
        {
            return $"/sys/bus/mdev/devices/{mediated.Value}";
        }
        if (address.Attribute("slot") is null)
        {
            return "";
        }
        return $"/sys/bus/pci/devices/{Number("domain"):x4}:{Number("bus"):x2}:{Number("slot"):x2}.{Number("function"):x}";

        int Number(string name)
        {
            var text = (string?)address.Attribute(name) ?? "0";
            var isHex = text.StartsWith("0x", StringComparison.OrdinalIgnoreCase);
            var style = isHex ? NumberStyles.HexNumber : NumberStyles.None;
            return int.TryParse(isHex ? text[2..] : text, style, CultureInfo.InvariantCulture, out var number) ? number : 0;
        }
    }

    static bool IsOptional(XElement device) => (string?)device.Element("source")?.Attribute("startupPolicy") is "optional";

    static bool IsOfOneHost(string text) => IPAddress.TryParse(text, out var address) && !IPAddress.IsLoopback(address)
        && !address.Equals(IPAddress.Any) && !address.Equals(IPAddress.IPv6Any);

    static IEnumerable<string> Values(IEnumerable<XAttribute> attributes) => attributes.Select(attribute => attribute.Value);
}

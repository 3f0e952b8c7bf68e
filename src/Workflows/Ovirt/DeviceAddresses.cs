using System.Globalization;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using OvirtSpm.Formats.Foreign;
using static OvirtSpm.Workflows.Ovirt.Markup;

namespace OvirtSpm.Workflows.Ovirt;

/// <summary>Keeps the addresses of one guest's devices, on which the names of its network interfaces and disks depend.</summary>
/// <remarks>
/// An address has the form <c>{type=pci, slot=0x03, …}</c>. The engine can keep an outdated one, so an address that is taken or belongs to
/// another bus is ignored.
/// </remarks>
sealed partial class DeviceAddresses
{
    readonly HashSet<(string Bus, int, int, int)> taken = [];

    /// <returns>Null if libvirt has to choose the address.</returns>
    public XElement? Pci(XElement? item) =>
        Read(item, "pci", "bus", "slot", "function") is [var bus, var slot, var function] && taken.Add(("pci", bus, slot, function))
            ? Tag("address", With("type", "pci"), With("domain", "0x0000"), With("bus", $"0x{bus:x2}"), With("slot", $"0x{slot:x2}"),
                With("function", $"0x{function:x}"),
                With("multifunction", item.Field("Address").Contains("multifunction=on") ? "on" : null))
            : null;

    /// <returns>Null if the item has no valid address on that bus.</returns>
    public XElement? Drive(XElement? item, string bus) =>
        Read(item, "drive", "controller", "bus", "unit") is [var controller, var channel, var unit]
            ? Take(bus, controller, channel, unit) : null;

    /// <summary>libvirt would derive the address from the target's name, whether or not it is free.</summary>
    /// <returns>Null if the bus is full.</returns>
    public XElement? FreeDrive(string bus, int first) => Enumerable.Range(first, 1024).Concat(Enumerable.Range(0, first))
        .Select(at =>
            bus switch { "ide" => Take(bus, 0, at / 2, at % 2), "sata" => Take(bus, at / 6, 0, at % 6), _ => Take(bus, 0, 0, at) })
        .FirstOrDefault(address => address is not null);

    XElement? Take(string bus, int controller, int channel, int unit) =>
        (bus, controller, channel, unit) is ("ide", 0, < 2, < 2) or ("sata", _, 0, < 6) or ("scsi", _, 0, _)
        && taken.Add((bus, controller, channel, unit))
            ? Tag("address", With("type", "drive"), With("controller", controller), With("bus", channel), With("target", 0),
                With("unit", unit))
            : null;

    static int[] Read(XElement? item, string type, params string[] keys)
    {
        var text = item.Field("Address");
        var values = Pair().Matches(text).ToLookup(pair => pair.Groups["key"].Value, pair => int.Parse(pair.Groups["value"].Value,
            pair.Groups["hex"].Success ? NumberStyles.HexNumber : NumberStyles.None, CultureInfo.InvariantCulture));
        return text.Contains($"type={type}") ? [.. keys.SelectMany(key => values[key].Take(1))] : [];
    }

    [GeneratedRegex(@"\b(?<key>[a-z]+)=((?<hex>0x)(?<value>[0-9a-fA-F]{1,4})|(?<value>[0-9]{1,5}))\b")]
    private static partial Regex Pair();
}

using System.Globalization;
using System.Xml.Linq;

namespace OvirtSpm.Guests.Records;

/// <summary>Reads and changes the memory, the processors and the network cards of a definition.</summary>
static class GuestHardware
{
    const long KiB = 1024, LeastMemoryBytes = 16 << 20, MostMemoryBytes = 1L << 46;
    const int MostCpus = 4096;

    public static int CpusOf(DomainXml domain)
    {
        var cpus = domain.Root.Element("vcpu");
        return NumberOf((string?)cpus?.Attribute("current") ?? cpus?.Value);
    }

    public static List<string> MacsOf(DomainXml domain) =>
        [.. domain.Root.Elements("devices").Elements("interface").Elements("mac").Attributes("address").Select(mac => mac.Value)];

    /// <summary>Null leaves a value as it is.</summary>
    /// <exception cref="Refusal">The value is out of range, or the definition has a layout that only its owner can change.</exception>
    public static DomainXml With(DomainXml domain, long? memoryBytes, int? cpus) => PortableXml.Edit(domain, copy =>
    {
        if (memoryBytes is { } bytes)
        {
            SetMemory(copy, bytes);
        }
        if (cpus is { } count && count != CpusOf(copy))
        {
            SetCpus(copy, count);
        }
    });

    static void SetMemory(DomainXml domain, long bytes)
    {
        if (bytes is < LeastMemoryBytes or > MostMemoryBytes)
        {
            throw Refusal.Invalid($"a guest cannot have {SizeText.Format(Math.Max(0, bytes))} of memory. Give a size from "
                + $"{SizeText.Format(LeastMemoryBytes)} to {SizeText.Format(MostMemoryBytes)} with its unit, such as 4G.");
        }
        // libvirt rounds the memory up to whole MiB when the guest starts, which would look like a pending change.
        bytes = CowSizes.RoundUp(bytes, KiB * KiB);
        var (root, balloon) = (domain.Root, GuestMemory.BytesIn(domain.Root.Element("currentMemory")));
        if (GuestMemory.Of(domain).Bytes == bytes && (balloon == 0 || balloon == bytes))
        {
            return;
        }
        if (root.Elements("devices").Elements("memory").Any())
        {
            throw OnlyByHand(domain, "memory devices");
        }
        if (GuestMemory.BytesIn(root.Element("memtune")?.Element("hard_limit")) is > 0 and var limit && limit <= bytes)
        {
            throw OnlyByHand(domain, $"a <hard_limit> of {SizeText.Format(limit)}");
        }
        if (OnlyCellOf(domain) is { } cell)
        {
            cell.SetAttributeValue("memory", bytes / KiB);
            cell.SetAttributeValue("unit", "KiB");
        }
        foreach (var name in new[] { "memory", "currentMemory" })
        {
            root.SetElementValue(name, bytes / KiB);
            root.Element(name)!.SetAttributeValue("unit", "KiB");
        }
    }

    static void SetCpus(DomainXml domain, int count)
    {
        if (count is < 1 or > MostCpus)
        {
            throw Refusal.Invalid($"a guest cannot have {count} processors. Give a number from 1 to {MostCpus}.");
        }
        if (domain.Root.Element("vcpus") is not null)
        {
            throw OnlyByHand(domain, "a list of single processors");
        }
        // A guest with room for hot plugs keeps that room, and with it its topology.
        if (domain.Root.Element("vcpu") is { } present && present.Attribute("current") is not null && count < NumberOf(present.Value))
        {
            present.SetAttributeValue("current", count);
            return;
        }
        OnlyCellOf(domain)?.SetAttributeValue("cpus", count == 1 ? "0" : $"0-{count - 1}");
        domain.Root.SetElementValue("vcpu", count);
        domain.Root.Element("vcpu")!.SetAttributeValue("current", null);
        if (domain.Root.Element("cpu")?.Element("topology") is { } topology)
        {
            Spread(topology, count);
        }
    }

    /// <summary>Licences often limit the sockets, so the cores change. A level that does not divide the count shrinks to one.</summary>
    static void Spread(XElement topology, int count)
    {
        XName[] levels = ["threads", "sockets", "dies", "clusters"];
        foreach (var level in levels.SelectMany(topology.Attributes))
        {
            var width = count % NumberOf(level.Value) == 0 ? NumberOf(level.Value) : 1;
            level.SetValue(width);
            count /= width;
        }
        topology.SetAttributeValue("cores", count);
    }

    /// <summary>libvirt takes the memory from the NUMA cells, whatever <c>memory</c> says.</summary>
    static XElement? OnlyCellOf(DomainXml domain)
    {
        var cells = domain.Root.Elements("cpu").Elements("numa").Elements("cell").ToList();
        return cells.Count > 1 ? throw OnlyByHand(domain, "several NUMA cells") : cells.FirstOrDefault();
    }

    static Refusal OnlyByHand(DomainXml domain, string what) => Refusal.Conflict(
        $"guest '{domain.Name}' was not changed, because its definition has {what}. Run 'virsh edit {Shell.Domain(domain.Name)}' on "
        + "its host.");

    static int NumberOf(string? text) => int.TryParse(text, CultureInfo.InvariantCulture, out var number) && number > 0 ? number : 1;
}

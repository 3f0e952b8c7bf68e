using System.Globalization;
using System.Xml.Linq;

namespace OvirtSpm.Guests.Records;

/// <summary>The memory that a definition gives its guest.</summary>
/// <param name="IsHuge">H31: it comes from the host's huge pages, which have an account of their own.</param>
readonly record struct GuestMemory(long Bytes, bool IsHuge = false)
{
    const string Prefixes = "bkmgt";

    /// <summary>A definition with NUMA cells needs no <c>memory</c> element.</summary>
    public static GuestMemory Of(DomainXml domain)
    {
        var total = domain.Root.Element("memory");
        var cells = domain.Root.Elements("cpu").Elements("numa").Elements("cell")
            .Sum(cell => BytesOf(cell.Attribute("memory")?.Value, cell));
        return new(Math.Max(BytesOf(total?.Value, total), cells), domain.Root.Elements("memoryBacking").Elements("hugepages").Any());
    }

    /// <returns>Zero if the element is missing.</returns>
    public static long BytesIn(XElement? size) => BytesOf(size?.Value, size);

    public string Kind => IsHuge ? "memory in huge pages" : "memory";

    /// <summary>As in libvirt, the default unit is KiB, and only a unit of two letters, such as MB, is decimal.</summary>
    /// <returns>Zero for a size that libvirt would reject.</returns>
    static long BytesOf(string? number, XElement? element)
    {
        var unit = (string?)element?.Attribute("unit") is { Length: > 0 } given ? given.ToLowerInvariant() : "kib";
        var power = Prefixes.IndexOf(unit[0], StringComparison.Ordinal);
        if (power < 0 || !long.TryParse(number, CultureInfo.InvariantCulture, out var count))
        {
            return 0;
        }
        // The limit keeps the sum over all guests from overflowing.
        return (long)Math.Clamp(count * Math.Pow(unit.Length == 2 ? 1000 : 1024, power), 0, 1L << 48);
    }
}

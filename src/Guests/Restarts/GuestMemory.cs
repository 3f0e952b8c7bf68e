using System.Globalization;

namespace OvirtSpm.Guests.Restarts;

/// <summary>Reads the memory that a definition gives its guest.</summary>
static class GuestMemory
{
    const string Prefixes = "bkmgt";

    /// <summary>As in libvirt, the default unit is KiB, and only a unit of two letters, such as MB, is decimal.</summary>
    /// <returns>Zero for a size that libvirt would reject.</returns>
    public static long Of(DomainXml domain)
    {
        var element = domain.Root.Element("memory");
        var unit = (string?)element?.Attribute("unit") is { Length: > 0 } given ? given.ToLowerInvariant() : "kib";
        var power = Prefixes.IndexOf(unit[0], StringComparison.Ordinal);
        if (power < 0 || !long.TryParse(element?.Value, CultureInfo.InvariantCulture, out var count))
        {
            return 0;
        }
        // The limit keeps the sum over all guests from overflowing.
        return (long)Math.Clamp(count * Math.Pow(unit.Length == 2 ? 1000 : 1024, power), 0, 1L << 48);
    }
}

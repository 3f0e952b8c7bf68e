using System.Xml.Linq;

namespace OvirtSpm.Guests.Records;

/// <summary>G10: a writable disk pauses its guest when a read or a write fails.</summary>
/// <remarks>Source: formatdomain.html of libvirt. Without <c>rerror_policy</c>, <c>error_policy='stop'</c> also applies to reads.</remarks>
static class ErrorPolicy
{
    /// <summary>Whether the guest would get the I/O errors of this disk.</summary>
    public static bool NeedsCorrection(DomainDisk disk)
    {
        // QEMU has no error policy for floppy drives and SD cards, and does not start if one is given.
        if (disk.ReadOnly || disk.Bus is "fdc" or "sd")
        {
            return false;
        }
        return disk.Driver("error_policy") != "stop" || disk.Driver("rerror_policy") is not (null or "stop");
    }

    /// <returns>A copy of the disk's element that stops on errors. Its other options stay.</returns>
    public static XElement Corrected(DomainDisk disk)
    {
        var copy = new XElement(disk.Element);
        Correct(new DomainDisk(copy));
        return copy;
    }

    /// <returns>The definition, or a copy in which all disks of the pool stop on errors.</returns>
    public static DomainXml Corrected(DomainXml portable) =>
        Corrected(portable, [.. PortableXml.WritableDisks(portable).Where(NeedsCorrection).Select(disk => disk.Target)]);

    /// <returns>The definition, or a copy in which the disks with these targets stop on errors.</returns>
    public static DomainXml Corrected(DomainXml domain, IReadOnlyList<string> targets)
    {
        if (targets.Count == 0)
        {
            return domain;
        }
        return PortableXml.Edit(domain, copy => copy.Disks.Where(disk => targets.Contains(disk.Target)).ToList().ForEach(Correct));
    }

    static void Correct(DomainDisk disk)
    {
        if (!NeedsCorrection(disk))
        {
            return;
        }
        if (disk.Element.Element("driver") is not { } driver)
        {
            driver = new XElement("driver");
            disk.Element.Add(driver);
        }
        driver.SetAttributeValue("error_policy", "stop");
        driver.SetAttributeValue("rerror_policy", "stop");
    }
}

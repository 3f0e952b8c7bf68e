using System.Xml.Linq;

namespace OvirtSpm.Guests.Records;

/// <summary>Finds what ties a definition to one host.</summary>
static class PortabilityCheck
{
    const int LongestName = 100;

    /// <summary>The name becomes part of file names, of routes and of the guest volume's alias. libvirt rejects the two of dots.</summary>
    public static bool IsName(string name) => name is not ("" or "." or "..") && name.Length <= LongestName && name == name.Trim()
        && !name.Any(letter => letter == '/' || char.IsControl(letter));

    public static void RequireName(string name)
    {
        if (!IsName(name))
        {
            throw Refusal.Invalid($"'{name}' cannot name a registered guest: use at most {LongestName} characters, without a slash, "
                + "a tab, or a space at either end.");
        }
    }

    /// <returns>Warnings about what every host must provide.</returns>
    /// <exception cref="Refusal">The guest would lose data on another host.</exception>
    public static List<string> Run(DomainXml portable)
    {
        RequireName(portable.Name);
        var devices = portable.Root.Elements("devices");
        var outside = portable.Disks.Where(disk => disk.Layers is not []).ToList();
        if (ProblemOf(portable) is { } problem)
        {
            throw Refusal.Conflict($"guest '{portable.Name}' cannot be registered: {problem}.");
        }
        var warnings = outside.ConvertAll(disk => $"{disk.Target} is not in the pool, so every host needs {disk.Layers[0].Path}");
        if (UsesHost(portable))
        {
            warnings.Add("the guest uses a device or directory of this host, and starts only on hosts that have the same");
        }
        if (devices.Descendants().Any(element => element.Name == "secret" || element.Attribute("secret") is not null))
        {
            warnings.Add("libvirt's secrets are not stored in the pool or in backups; define them on every host");
        }
        return warnings;
    }

    /// <returns>Why the guest would lose data on another host; null if it would not.</returns>
    public static string? ProblemOf(DomainXml portable)
    {
        if (portable.Disks.FirstOrDefault(disk => disk is { Layers: not [], ReadOnly: false }) is { } local)
        {
            return $"{local.Target} ({local.Layers[0].Path}) is writable, and is not a disk of a shared domain. "
                + $"Move it there with 'spm guest import {Shell.Name(portable.Name)}', or detach it";
        }
        if (!PortableXml.WritableDisks(portable).Any())
        {
            return "it has no writable disk in the pool, so nothing keeps it from running twice";
        }
        if (portable.HasOwnMonitor)
        {
            return "it has a QMP socket of its own, so its disks are managed by hand. Remove that socket";
        }
        if (PortableXml.EmulatedTpms(portable.Root).Elements("source").Any())
        {
            return "its TPM has a <source>. Use libvirt's default location";
        }
        return FirmwareFiles.HasForeignNvram(portable) ? "its NVRAM is not a file" : null;
    }

    public static bool UsesHost(DomainXml domain) => domain.Root.Elements("devices").Elements().Any(IsOfHost);

    static bool IsOfHost(XElement device) => device.Name.LocalName is "hostdev" or "filesystem"
        || (string?)(device.Attribute("type") ?? device.Element("backend")?.Attribute("type")) is "hostdev" or "passthrough";
}

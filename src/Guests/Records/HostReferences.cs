using System.Xml.Linq;

namespace OvirtSpm.Guests.Records;

/// <summary>Lists what a definition from an archive gives its guest on the host, apart from the pool's disks and its firmware.</summary>
static class HostReferences
{
    /// <summary>Elements that only describe the guest, or name its control group.</summary>
    static readonly XName[] Descriptions = ["name", "title", "description", "metadata", "resource"];

    static readonly XName[] PathAttributes = ["path", "file", "dir", "socket", "template", "evdev"];
    static readonly XName[] PathElements = ["emulator", "loader", "kernel", "initrd", "dtb", "shim", "table", "path"];

    static readonly string[] Emulators = ["/usr/bin/qemu-system-", "/usr/bin/kvm", "/usr/libexec/qemu-kvm"];

    /// <returns>One warning for each file, device, network address or QEMU option.</returns>
    public static List<string> Of(DomainXml domain) =>
    [
        .. domain.Root.Elements().Where(element => !Descriptions.Contains(element.Name)).SelectMany(In).Distinct()
            .Select(reference => $"guest '{domain.Name}' has access to the host: {reference}"),
    ];

    static IEnumerable<string> In(XElement element)
    {
        if (IsOfHost(element))
        {
            return [Shown(element)];
        }
        // A restore removes these locations.
        var hasOwnLocation = element.Name == "nvram" && element.Parent?.Name == "os"
            || element.Name == "backend" && element.Parent?.Name == "tpm" && (string?)element.Attribute("type") == "emulator";
        var paths = element.Attributes().Where(one => PathAttributes.Contains(one.Name) || one.Value.StartsWith('/') || IsDevice(one))
            .Where(one => one.Name != "alias").Select(one => one.Value).ToList();
        var text = element.HasElements || hasOwnLocation ? "" : element.Value.Trim();
        if (text.StartsWith('/') || text.Length > 0 && PathElements.Contains(element.Name))
        {
            paths.Add(text);
        }
        return paths.Where(path => !IsHarmless(element, path)).Select(path => $"{path} in <{OwnerOf(element).Name}>")
            .Concat(hasOwnLocation ? [] : element.Elements().SelectMany(In));
    }

    static bool IsOfHost(XElement element)
    {
        var type = (string?)element.Attribute("type");
        return element.Name.Namespace != XNamespace.None || element.Name.LocalName switch
        {
            "hostdev" or "filesystem" or "shmem" => true,
            "interface" => type is not ("bridge" or "network" or "direct" or "user" or "ethernet" or "null"),
            "backend" or "input" => type == "passthrough",
            "smartcard" => (string?)element.Attribute("mode") != "passthrough",
            "seclabel" => type == "static" || type == "none" && element.Parent?.Parent is null,
            // libvirt goes by the type, and ignores the attributes of other types.
            "source" when element.Parent is { Name.LocalName: "disk" or "backingStore" or "dataStore" } owner =>
                (string?)owner.Attribute("type") is not (null or "file" or "block")
                && !(owner.Name == "disk" && RegisteredSource.ImageOf(element) is not null),
            _ => type is "tcp" or "udp",
        };
    }

    /// <summary>Packaged emulators and firmware, and the kernel's random numbers.</summary>
    static bool IsHarmless(XElement element, string path) => !path.Contains("..", StringComparison.Ordinal) && element.Name.LocalName switch
    {
        "emulator" => Emulators.Any(start => path.StartsWith(start, StringComparison.Ordinal)),
        "loader" or "nvram" => path.StartsWith("/usr/share/", StringComparison.Ordinal) && !IsWritable(element),
        "backend" => path is "/dev/urandom" or "/dev/random",
        _ => false,
    };

    static bool IsDevice(XAttribute attribute) =>
        attribute is { Name.LocalName: "dev", Parent: { Name.LocalName: "source" } source } && OwnerOf(source).Name == "disk";

    static bool IsWritable(XElement firmware) =>
        (string?)firmware.Attribute("readonly") is { } readOnly ? readOnly == "no" : (string?)firmware.Attribute("type") == "pflash";

    static XElement OwnerOf(XElement element) => element.AncestorsAndSelf().FirstOrDefault(one => one.Parent?.Name == "devices") ?? element;

    static string Shown(XElement element)
    {
        var values = element.DescendantsAndSelf().Attributes().Where(one => !one.IsNamespaceDeclaration).Select(one => one.Value);
        var prefix = element.Name.Namespace == DomainXml.Qemu ? "qemu:" : "";
        return $"<{prefix}{OwnerOf(element).Name.LocalName}> with {string.Join(' ', values)}";
    }
}

using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace OvirtSpm.Guests.Records;

/// <summary>The SMBIOS serial <c>ds=nocloud;h=HOST;i=INSTANCE</c>, whose values cloud-init prefers to those of its seed.</summary>
static partial class NoCloudSerial
{
    /// <summary>The longest label of a host name.</summary>
    const int LongestName = 63;

    /// <returns>The serial that the guest sees; null if it has none.</returns>
    public static string? Of(DomainXml domain)
    {
        if (ArgumentOf(domain) is { } argument)
        {
            return QemuSerial().Match(argument.Value).Value.Replace(",,", ",", StringComparison.Ordinal);
        }
        return ModeOf(domain) == "sysinfo" && EntryOf(domain)?.Value is { Length: > 0 } serial ? serial : null;
    }

    public static bool IsIn(DomainXml domain) => Source().IsMatch(Of(domain) ?? "");

    /// <returns>The address from which the guest fetches its seed; null if the serial has none.</returns>
    public static string? SeedOf(DomainXml domain) => Seed().Match(Of(domain) ?? "") is { Success: true } seed ? seed.Value : null;

    /// <returns>Why the guest cannot get a serial for cloud-init; null if it can.</returns>
    public static string? ObstacleIn(DomainXml domain)
    {
        if (Of(domain) is { } serial)
        {
            return IsIn(domain) ? null : $"it keeps the SMBIOS serial '{serial}'";
        }
        if (ModeOf(domain) == "host")
        {
            return "it shows the SMBIOS serial of its host";
        }
        var architecture = (string?)domain.Root.Element("os")?.Element("type")?.Attribute("arch");
        return architecture is null or "x86_64" or "i686" or "aarch64" ? null : $"a guest of type {architecture} has no SMBIOS";
    }

    /// <summary>Gives the guest its name as its host name, and its UUID as its instance id. All other values stay.</summary>
    /// <param name="isSeedLocal">The seed is applied before the network is up. That is the default only for a serial.</param>
    public static void Renew(DomainXml domain, bool isSeedLocal = false)
    {
        if (!IsIn(domain))
        {
            Add(domain, isSeedLocal ? "ds=nocloud" : "ds=nocloud;dsmode=net");
        }
        var identity = $";h={HostNameOf(domain.Name, domain.Uuid)};i={domain.Uuid}";
        Change(domain, text => Source().Replace(Identity().Replace(text, ""), source => source.Value + identity, count: 1));
    }

    /// <summary>Changes the host name if it comes from the guest's name. The instance id stays, so cloud-init keeps the keys.</summary>
    public static void Rename(DomainXml domain, string name)
    {
        if (HostNameIn(domain) == HostNameOf(domain.Name, domain.Uuid))
        {
            Change(domain, text => HostName().Replace(text, HostNameOf(name, domain.Uuid)));
        }
    }

    /// <returns>Null if the serial gives the guest no host name.</returns>
    public static string? HostNameIn(DomainXml domain) =>
        IsIn(domain) && HostName().Match(Of(domain)!) is { Success: true } name ? name.Value : null;

    /// <summary>A guest's name may have any character, and a semicolon or a space would end the value.</summary>
    static string HostNameOf(string name, Guid guest)
    {
        var labels = name.ToLowerInvariant().Split('.').Select(label => Separators().Replace(label, "-").Trim('-'));
        var host = string.Join('.', labels.Where(label => label.Length > 0));
        if (host.Length is > 0 and <= LongestName)
        {
            return host;
        }
        var stem = host.Length == 0 ? "guest" : host[..(LongestName - 9)].TrimEnd('-', '.');
        return $"{stem}-{guest.ToString()[..8]}";
    }

    static void Add(DomainXml domain, string serial)
    {
        var root = domain.Root;
        if (SystemInfoOf(domain) is not { } info)
        {
            root.Add(info = new XElement("sysinfo", new XAttribute("type", "smbios")));
        }
        EntryOf(domain)?.Remove();
        ChildOf(info, "system").Add(new XElement("entry", new XAttribute("name", "serial"), serial));
        ChildOf(ChildOf(root, "os"), "smbios").SetAttributeValue("mode", "sysinfo");
    }

    static void Change(DomainXml domain, Func<string, string> change)
    {
        if (ArgumentOf(domain) is { } argument)
        {
            argument.Value = change(argument.Value);
            return;
        }
        EntryOf(domain)!.Value = change(EntryOf(domain)!.Value);
    }

    static XElement ChildOf(XElement parent, string name)
    {
        if (parent.Element(name) is null)
        {
            parent.Add(new XElement(name));
        }
        return parent.Element(name)!;
    }

    static string? ModeOf(DomainXml domain) => (string?)domain.Root.Element("os")?.Element("smbios")?.Attribute("mode");

    static XElement? SystemInfoOf(DomainXml domain) =>
        domain.Root.Elements("sysinfo").FirstOrDefault(info => (string?)info.Attribute("type") == "smbios");

    static XElement? EntryOf(DomainXml domain) =>
        SystemInfoOf(domain)?.Elements("system").Elements("entry").FirstOrDefault(entry => (string?)entry.Attribute("name") == "serial");

    /// <summary>QEMU's own option <c>-smbios</c> comes last on its command line, and so overrides libvirt's.</summary>
    static XAttribute? ArgumentOf(DomainXml domain) => domain.Root.Elements(DomainXml.Qemu + "commandline").Elements(DomainXml.Qemu + "arg")
        .Attributes("value").LastOrDefault(value => QemuSerial().IsMatch(value.Value));

    [GeneratedRegex("(?<=^type=1,(?:.*,)?serial=)(?:[^,]|,,)+")]
    private static partial Regex QemuSerial();

    [GeneratedRegex(@"(?<=^|\s|serial=)ds=nocloud(?:-net)?(?=$|[;,\s])")]
    private static partial Regex Source();

    [GeneratedRegex(@";(?:h|i|local-hostname|instance-id)=[^;,\s]*")]
    private static partial Regex Identity();

    [GeneratedRegex(@"(?<=;(?:h|local-hostname)=)[^;,\s]+")]
    private static partial Regex HostName();

    [GeneratedRegex(@"(?<=;(?:s|seedfrom)=)[^;\s]+")]
    private static partial Regex Seed();

    [GeneratedRegex("[^a-z0-9]+")]
    private static partial Regex Separators();
}

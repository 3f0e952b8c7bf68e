using System.Xml;
using System.Xml.Linq;
using OvirtSpm.Contracts;

namespace OvirtSpm.DataPath.Disks;

/// <summary>What a node reads from a libvirt domain's XML.</summary>
/// <remarks>Source: formatdomain.html of libvirt.</remarks>
sealed record DomainXml(XElement Root, Guid Uuid, string Name, IReadOnlyList<DomainDisk> Disks)
{
    public static readonly XNamespace Qemu = "http://libvirt.org/schemas/domain/qemu/1.0";

    /// <summary>The domain has a second QMP socket, as <c>spm guest watch</c> needs it.</summary>
    public bool HasOwnMonitor =>
        Root.Elements(Qemu + "commandline").Elements(Qemu + "arg").Any(arg => (string?)arg.Attribute("value") is "-qmp" or "-mon");

    public bool IsRunning => Root.Attribute("id") is not null;

    public bool HasConnectedAgent => Root.Elements("devices").Elements("channel").Elements("target")
        .Any(target => (string?)target.Attribute("name") == "org.qemu.guest_agent.0" && (string?)target.Attribute("state") == "connected");

    public string Machine => (string?)Root.Element("os")?.Element("type")?.Attribute("machine") ?? "";

    /// <exception cref="Refusal">The text is not the XML of a libvirt domain.</exception>
    public static DomainXml Parse(string xml) => Of(ParseElement(xml));

    /// <exception cref="Refusal">The element is not a libvirt domain.</exception>
    public static DomainXml Of(XElement root)
    {
        return Guid.TryParse((string?)root.Element("uuid"), out var uuid) && (string?)root.Element("name") is { Length: > 0 } name
            ? new(root, uuid, name, [.. root.Elements("devices").Elements("disk").Select(disk => new DomainDisk(disk))])
            : throw NoDomain("It has no name or no UUID.");
    }

    /// <exception cref="Refusal">The text is not XML.</exception>
    public static XElement ParseElement(string xml)
    {
        try
        {
            RefuseDeep(xml);
            using var reader = XmlReader.Create(new StringReader(xml));
            return XElement.Load(reader);
        }
        catch (XmlException wrong)
        {
            throw NoDomain(wrong.Message);
        }
    }

    static Refusal NoDomain(string why) => Refusal.Invalid($"the input is not the XML of a libvirt domain: {why}");

    /// <summary>Deep nesting takes quadratic time and memory. A disk with the longest backing chain stays below the limit.</summary>
    static void RefuseDeep(string xml)
    {
        const int MaxDepth = 256;
        using var scan = XmlReader.Create(new StringReader(xml));
        while (scan.Read())
        {
            if (scan.Depth > MaxDepth)
            {
                throw new XmlException($"It nests more than {MaxDepth} elements.");
            }
        }
    }
}

/// <summary>A <c>disk</c> element.</summary>
sealed class DomainDisk(XElement element)
{
    public XElement Element => element;

    /// <summary>The disk's target name, such as <c>vda</c>.</summary>
    public string Target => (string?)element.Element("target")?.Attribute("dev") ?? "";

    public string? Bus => (string?)element.Element("target")?.Attribute("bus");

    /// <summary>The device's name in QEMU and in libvirt's events; null unless the domain runs.</summary>
    public string? Alias => (string?)element.Element("alias")?.Attribute("name");

    public bool IsCdrom => (string?)element.Attribute("device") == "cdrom";

    /// <summary>The drive stays when its medium is ejected.</summary>
    public bool IsRemovable => (string?)element.Attribute("device") is "cdrom" or "floppy";

    public bool ReadOnly => IsCdrom || element.Element("readonly") is not null;

    /// <summary>The backing chain, top first; empty for a drive without a medium.</summary>
    public IReadOnlyList<DomainLayer> Layers => field ??= [.. Images().Select(DomainLayer.Of).TakeWhile(layer => layer.Path.Length > 0)];

    /// <summary>An empty <c>backingStore</c> tells libvirt that nothing is below the last layer, whatever its header says.</summary>
    public bool IsTerminated => Images().Count() > Layers.Count;

    /// <summary>The destination of a running block copy or commit.</summary>
    public DomainLayer? Mirror => element.Element("mirror") is { } mirror ? DomainLayer.Of(mirror) : null;

    public bool IsMirrorReady => (string?)element.Element("mirror")?.Attribute("ready") == "yes";

    public bool BypassesCache => Driver("cache") is "none" or "directsync";

    public string? Driver(string attribute) => (string?)element.Element("driver")?.Attribute(attribute);

    IEnumerable<XElement> Images()
    {
        for (var image = element; image is not null; image = image.Element("backingStore"))
        {
            yield return image;
        }
    }
}

/// <summary>One image of a disk's chain.</summary>
/// <param name="Type"><c>file</c>, <c>block</c>, <c>network</c> or <c>volume</c>.</param>
/// <param name="Path">The path of the file, device or socket; <c>POOL/NAME</c> for a volume of a libvirt pool.</param>
/// <param name="Index">Identifies the image while the domain runs.</param>
sealed record DomainLayer(string Type, string Format, string Path, string? Index)
{
    public static DomainLayer Of(XElement image)
    {
        var source = image.Element("source");
        var path = (string?)source?.Attribute("file") ?? (string?)source?.Attribute("dev")
            ?? (string?)source?.Element("host")?.Attribute("socket")
            ?? (source?.Attribute("pool") is { } pool ? $"{pool.Value}/{source.Attribute("volume")?.Value}" : null)
            ?? (string?)source?.Attribute("name");
        return new(
            (string?)image.Attribute("type") ?? "file",
            (string?)(image.Element("driver") ?? image.Element("format"))?.Attribute("type") ?? "raw", path ?? "",
            (string?)source?.Attribute("index") ?? (string?)image.Attribute("index"));
    }
}

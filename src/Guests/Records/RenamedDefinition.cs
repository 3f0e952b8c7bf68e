using System.Xml.Linq;

namespace OvirtSpm.Guests.Records;

/// <summary>Gives a definition another name, also where the former one is part of a path or a host name.</summary>
static class RenamedDefinition
{
    static readonly XName[] CharacterDevices = ["serial", "console", "parallel", "channel"];

    public static DomainXml Of(DomainXml domain, string name)
    {
        if (name == domain.Name)
        {
            return DomainXml.Parse($"{domain.Root}");
        }
        return PortableXml.Edit(FirmwareFiles.WithoutDefaultPath(domain), copy =>
        {
            NoCloudSerial.Rename(copy, name);
            copy.Root.SetElementValue("name", name);
            foreach (var path in OwnPathsOf(copy))
            {
                var stem = Replace(Path.GetFileNameWithoutExtension(path.Value), domain.Name, name);
                if (stem is not null)
                {
                    path.Value = Path.Join(Path.GetDirectoryName(path.Value), stem + Path.GetExtension(path.Value));
                }
            }
        });
    }

    /// <returns>Null unless the text is the former name, or begins or ends with it and a hyphen.</returns>
    public static string? Replace(string text, string former, string name)
    {
        if (text == former || text.StartsWith($"{former}-", StringComparison.Ordinal))
        {
            return name + text[former.Length..];
        }
        return text.EndsWith($"-{former}", StringComparison.Ordinal) ? text[..^former.Length] + name : null;
    }

    /// <summary>The logs that a later guest of the former name would get too.</summary>
    static List<XAttribute> OwnPathsOf(DomainXml domain)
    {
        var devices = domain.Root.Elements("devices").Elements().Where(device => CharacterDevices.Contains(device.Name)).ToList();
        var files = devices.Where(device => (string?)device.Attribute("type") == "file");
        return [.. devices.Elements("log").Attributes("file"), .. files.Elements("source").Attributes("path")];
    }
}

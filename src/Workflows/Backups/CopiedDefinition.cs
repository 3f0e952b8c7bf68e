using System.Security.Cryptography;
using System.Xml.Linq;
using OvirtSpm.DataPath.Disks;

namespace OvirtSpm.Workflows.Backups;

/// <summary>The definition of a guest that is restored beside its original. It shares nothing that only one guest can have.</summary>
/// <param name="note">Receives each change that the user could miss.</param>
sealed class CopiedDefinition(string name, Action<string> note)
{
    static readonly XName[] CharacterDevices = ["serial", "console", "parallel", "channel"];
    static readonly XName[] PortAttributes = ["port", "tlsPort", "websocket"];

    public DomainXml Of(DomainXml original) => PortableXml.Edit(RestartMark.With(original, isMarked: false), copy =>
    {
        RenewIdentity(copy.Root);
        var devices = copy.Root.Elements("devices").Elements().ToList();
        devices.FindAll(device => device.Name == "interface").ForEach(RenewCard);
        devices.FindAll(device => device.Name == "graphics").ForEach(RenewDisplay);
        devices.FindAll(device => CharacterDevices.Contains(device.Name)).ForEach(RenewCharacterDevice);
        foreach (var cid in devices.Where(device => device.Name == "vsock").Elements("cid"))
        {
            cid.ReplaceAttributes(new XAttribute("auto", "yes"));
        }
    });

    /// <summary>A new generation id tells the guest that it has gone back in time. A Windows domain controller depends on that.</summary>
    public static void RenewGeneration(DomainXml guest) => guest.Root.Element("genid")?.SetValue(Guid.NewGuid());

    /// <summary>A free name for a disk of a guest, which is derived from the guest's name.</summary>
    public static string DiskName(string guest, string target, IReadOnlySet<string?> taken)
    {
        var stem = $"{string.Concat(guest.Replace('@', '_').EnumerateRunes().Take(40))}-{target}";
        var alias = stem;
        for (var count = 2; taken.Contains(alias); count++)
        {
            alias = $"{stem}-{count}";
        }
        return alias;
    }

    void RenewIdentity(XElement root)
    {
        root.SetElementValue("name", name);
        root.SetElementValue("uuid", Guid.NewGuid());
        // virt-manager shows the title in place of the name.
        root.Elements("title").Remove();
        root.Elements("sysinfo").Descendants("entry").Where(entry => (string?)entry.Attribute("name") == "uuid").Remove();
        // libvirt then derives the NVRAM's path from the new name.
        root.Elements("os").Elements("nvram").Nodes().Remove();
        root.Elements("os").Elements("nvram").Attributes("type").Remove();
    }

    void RenewCard(XElement card)
    {
        if ((string?)card.Attribute("type") is "server" or "udp" or "vhostuser")
        {
            note($"the copy has no network card of type {card.Attribute("type")!.Value}, because its socket belongs to the original");
            card.Remove();
            return;
        }
        if (card.Element("portForward") is not null)
        {
            note("the copy has no forwarded ports, because they belong to the original");
            card.Elements("portForward").Remove();
        }
        RenewPath(card.Element("backend")?.Attribute("logFile"));
        // libvirt then generates the id by which a switch knows the port.
        card.Elements("virtualport").Elements("parameters").Attributes().Where(one => one.Name.LocalName is "interfaceid" or "instanceid")
            .Remove();
        var tail = string.Join(':', RandomNumberGenerator.GetBytes(3).Select(part => $"{part:x2}"));
        card.Elements().Where(child => child.Name.LocalName is "mac" or "target").Remove();
        card.Add(new XElement("mac", new XAttribute("address", $"52:54:00:{tail}")));
    }

    void RenewDisplay(XElement display)
    {
        var ports = display.Attributes().Where(one => PortAttributes.Contains(one.Name) && one.Value != "-1").ToList();
        var isAutomatic = (string?)display.Attribute("autoport") == "yes";
        if (ports is [var first, ..] && !isAutomatic)
        {
            note($"the copy's display gets a free port instead of {first.Value}; 'virsh domdisplay {Shell.Domain(name)}' shows it");
            display.SetAttributeValue("autoport", "yes");
        }
        ports.ForEach(port => port.Value = "-1");
        if (display.Attribute("socket") is not null && display.Element("listen") is null)
        {
            display.Add(new XElement("listen", new XAttribute("type", "socket")));
        }
        // libvirt then chooses a socket in the guest's own directory.
        display.DescendantsAndSelf().Attributes("socket").Remove();
    }

    void RenewCharacterDevice(XElement device)
    {
        var type = (string?)device.Attribute("type");
        var source = device.Element("source");
        var createsSocket = type == "unix" && (string?)source?.Attribute("mode") == "bind";
        RenewPath(device.Element("log")?.Attribute("file"));
        if (type == "unix" && device.Name == "channel" && (string?)device.Element("target")?.Attribute("type") == "virtio")
        {
            // libvirt then chooses a socket in the guest's own directory.
            device.Elements("source").Remove();
        }
        else if (type == "file" || createsSocket)
        {
            RenewPath(source?.Attribute("path"));
        }
        else if (type is "unix" or "tcp" or "udp" or "pipe" or "dev")
        {
            note($"the copy's <{device.Name}> is a pseudo-terminal, because its {type} connection belongs to the original");
            device.SetAttributeValue("type", "pty");
            device.Elements().Where(child => child.Name.LocalName is "source" or "protocol").Remove();
        }
    }

    void RenewPath(XAttribute? path)
    {
        if (path is null)
        {
            return;
        }
        var own = $"{Path.ChangeExtension(path.Value, null)}-{name}{Path.GetExtension(path.Value)}";
        note($"the copy has {own} instead of {path.Value}");
        path.Value = own;
    }
}

using System.Globalization;
using System.Xml.Linq;
using OvirtSpm.Formats.Foreign;

namespace OvirtSpm.Formats.Ovirt;

/// <summary>
/// A VM or template as oVirt's engine describes it. The dialect is not DMTF's: sections are told apart by <c>xsi:type</c>.
/// </summary>
public sealed class OvirtVm
{
    /// <summary>Values of <c>rasd:ResourceType</c>.</summary>
    public const int Cpu = 3, Memory = 4, Nic = 10, Cdrom = 15, Volume = 17;

    /// <exception cref="InvalidDataException">The text is not the OVF of an oVirt VM.</exception>
    public OvirtVm(Stream text)
    {
        var envelope = OvfText.Load(text);
        Content = envelope.Children("Content").FirstOrDefault() ?? throw new InvalidDataException("it has no Content element");
        HasInitialization = Content.Children("VmInit").Any();
        // These can hold passwords and keys, and nothing needs them.
        envelope.Descendants().Where(one => one.Name.LocalName is "VmInit" or "VmConfiguration" or "VmExternalDataItem" or "EngineXml")
            .Remove();
        Id = Guid.TryParse(Section("OperatingSystem").Field("id"), out var id) ? id : throw new InvalidDataException("it has no UUID");
        Items = [.. Section("VirtualHardware").Children("Item")];
        Snapshots = [.. Section("Snapshots").Children("Snapshot")];
        var kinds = envelope.Children("References").Elements().ToLookup(file => file.Field("id"), file => file.Field("disk_storage_type"));
        var items = ItemsOf(Volume).ToLookup(item => item.Field("HostResource").Split('/')[0]);
        var active = Snapshots.FirstOrDefault(snapshot => snapshot.Field("Type") == "ACTIVE").Field("id");
        Disks =
        [
            .. from volume in envelope.Children("Section").SelectMany(section => section.Children("Disk"))
               group volume by volume.Field("fileRef").Split('/')[0] into image
               select new OvirtDisk([.. image], [.. items[image.Key]], active, kinds[image.First().Field("diskId")].FirstOrDefault("")),
        ];
    }

    public Guid Id { get; }

    public string Name => Content.Field("Name");

    /// <summary>The element with the VM's general settings.</summary>
    public XElement Content { get; }

    public IReadOnlyList<XElement> Items { get; }

    public IReadOnlyList<XElement> Snapshots { get; }

    public IReadOnlyList<OvirtDisk> Disks { get; }

    /// <summary>Whether the VM has cloud-init or Sysprep settings.</summary>
    public bool HasInitialization { get; }

    public bool IsTemplate => Guid.TryParse(Content.Field("TemplateId"), out var template) && template == Id;

    /// <remarks>The origins 5 and 6 are those of an unmanaged and a managed hosted engine.</remarks>
    public bool IsHostedEngine => Name == "HostedEngine" || Content.Number("Origin") is 5 or 6;

    /// <summary>Orders the copies in different stores.</summary>
    public (int Generation, DateTimeOffset? Exported) Version => (Content.Number("Generation") ?? 0, TimeOf(Content, "ExportDate"));

    public OvirtFirmware Firmware => (OvirtFirmware)Math.Max(0, Content.Number("BiosType") ?? 0);

    /// <summary>The engine's name of the operating system, such as <c>rhel_7x64</c>.</summary>
    public string OperatingSystem => Section("OperatingSystem").Field("Description");

    public bool IsQ35 => Firmware != OvirtFirmware.I440fxBios || Content.Field("CustomEmulatedMachine").Contains("q35");

    public bool IsWindows => OperatingSystem.StartsWith("windows", StringComparison.OrdinalIgnoreCase);

    /// <summary>RHEL 6 and older have only legacy virtio drivers, which do not know the PCI ids that q35 uses by default.</summary>
    public bool NeedsLegacyVirtio =>
        IsQ35 && OperatingSystem.ToUpperInvariant().Replace("X64", "") is "RHEL_3" or "RHEL_4" or "RHEL_5" or "RHEL_6";

    public static DateTimeOffset? TimeOf(XElement? element, string name) => DateTimeOffset.TryParseExact(
        element.Field(name), "yyyy/MM/dd HH:mm:ss", CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var at) ? at : null;

    public static bool IsPlugged(XElement? item) => item.Flag("IsPlugged") != false;

    public XElement? Section(string type) =>
        Content.Children("Section").FirstOrDefault(one => one.Field("type").EndsWith($"{type}Section_Type", StringComparison.Ordinal));

    public IEnumerable<XElement> ItemsOf(int resourceType) => Items.Where(item => item.Number("ResourceType") == resourceType);

    /// <summary>The plugged devices of a general type, such as <c>controller</c>.</summary>
    public IEnumerable<XElement> Devices(string type) => Items.Where(item => item.Field("Type") == type && IsPlugged(item));
}

/// <summary>The values of <c>BiosType</c> in an OVF, which are one below the engine's own.</summary>
public enum OvirtFirmware
{
    I440fxBios,
    Q35Bios,
    Q35Uefi,
    Q35SecureBoot,
}

using System.Formats.Tar;
using System.Security;
using System.Text;

namespace OvirtSpm.Tests.Shared;

/// <summary>A VM in the OVF dialect of oVirt's engine. Its UUIDs are derived from small numbers.</summary>
sealed record OvfSample(int Number, string Name)
{
    public const string Domain = "5b7a2f60-0c6d-4f0e-9a53-0a1b2c3d4e5f", Password = "hunter2";

    public Guid Id => Guid.Parse($"{Number:x8}-cccc-4ccc-8ccc-cccccccccccc");

    public string Settings { get; init; } = "";

    public string System { get; init; } = "other_linux";

    public string Snapshots { get; init; } = "";

    string Disks { get; init; } = "";

    string Items { get; init; } = "";

    public static Guid Image(int disk) => Guid.Parse($"{disk + 128:x2}000000-1111-4111-8111-111111111111");

    /// <param name="layer">1 is the base, and 0 stands for no volume.</param>
    public static Guid Volume(int disk, int layer) =>
        layer == 0 ? Guid.Empty : Guid.Parse($"{disk:x2}{layer:x2}0000-aaaa-4aaa-8aaa-aaaaaaaaaaaa");

    public static string Pci(int slot, int bus = 0) =>
        $"<rasd:Address>{{type=pci, slot=0x{slot:x2}, bus=0x{bus:x2}, domain=0x0000, function=0x0}}</rasd:Address>";

    public static string Snapshot(int layer, string description, string type = "REGULAR") => $"""
        <Snapshot ovf:id="s{layer}"><Type>{type}</Type><Description>{description}</Description>
        <CreationDate>2020/01/0{layer} 00:00:00</CreationDate></Snapshot>
        """;

    public static byte[] Store(params OvfSample[] vms) => Store(vms.Select(vm => (vm.Id, $"{vm}")));

    public static byte[] Store(IEnumerable<(Guid Id, string Text)> ovfs, string metadata = "{}")
    {
        using var archive = new MemoryStream();
        using (var tar = new TarWriter(archive))
        {
            foreach (var (name, text) in ovfs.Select(ovf => ($"{ovf.Id}.ovf", ovf.Text)).Prepend(("info.json", "{}"))
                .Append(("metadata.json", metadata)))
            {
                var content = new MemoryStream(Encoding.UTF8.GetBytes(text));
                tar.WriteEntry(new UstarTarEntry(TarEntryType.RegularFile, name) { DataStream = content });
            }
        }
        return archive.ToArray();
    }

    public OvfSample WithDisk(
        int disk, string alias, int layers = 1, string bus = "VirtIO", string attributes = "", string item = "", string domain = Domain) =>
        Enumerable.Range(1, layers).Aggregate(this, (vm, layer) => vm.With(17, "disk", "disk", $"""
            <rasd:HostResource>{Image(disk)}/{Volume(disk, layer)}</rasd:HostResource><rasd:Parent>{Volume(disk, layer - 1)}</rasd:Parent>
            <rasd:StorageId>{domain}</rasd:StorageId>{item}
            """) with
        {
            Disks = $"""
                {vm.Disks}<Disk ovf:fileRef="{Image(disk)}/{Volume(disk, layer)}" ovf:vm_snapshot_id="s{(layer == layers ? 9 : layer)}"
                ovf:size="1" ovf:disk-interface="{bus}" ovf:disk-alias="{SecurityElement.Escape(alias)}" {attributes}/>
                """,
        });

    public OvfSample WithNic(int last, string network, string more = "") => With(10, "interface", "bridge", $"""
        {more}<rasd:MACAddress>56:6f:00:00:{Number:x2}:{last:x2}</rasd:MACAddress><rasd:Connection>{network}</rasd:Connection>
        <rasd:ResourceSubType>3</rasd:ResourceSubType>
        """);

    public OvfSample With(int resource, string type, string device, string more = "") => this with
    {
        Items = $"{Items}<Item><rasd:ResourceType>{resource}</rasd:ResourceType><Type>{type}</Type><Device>{device}</Device>{more}</Item>",
    };

    public override string ToString() => $"""
        <?xml version="1.0" encoding="UTF-8"?>
        <ovf:Envelope xmlns:ovf="http://schemas.dmtf.org/ovf/envelope/1/" xmlns:rasd="urn:rasd" xmlns:xsi="urn:xsi">
        <Section xsi:type="ovf:DiskSection_Type">{Disks}</Section>
        <Content><Name>{SecurityElement.Escape(Name)}</Name>{Settings}<VmInit ovf:rootPassword="{Password}"/>
        <Section ovf:id="{Id}" xsi:type="ovf:OperatingSystemSection_Type"><Description>{System}</Description></Section>
        <Section xsi:type="ovf:VirtualHardwareSection_Type">{Items}
        <Item><rasd:ResourceType>4</rasd:ResourceType><rasd:VirtualQuantity>192</rasd:VirtualQuantity></Item></Section>
        <Section xsi:type="ovf:SnapshotsSection_Type">{Snapshot(9, "Active VM", "ACTIVE")}{Snapshots}</Section>
        </Content></ovf:Envelope>
        """;
}

using System.Xml.Linq;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.Workflows.Tests.Backups;

public sealed class CopiedDefinitionTests
{
    [Theory]
    [InlineData("<graphics type='vnc' port='5911' autoport='no' websocket='5700'/>",
        "<graphics type='vnc' port='-1' autoport='yes' websocket='-1'/>", "5911")]
    [InlineData("<graphics type='spice' port='-1' autoport='yes'/>", "<graphics type='spice' port='-1' autoport='yes'/>", null)]
    [InlineData("<graphics type='vnc' socket='/run/db.vnc'><listen type='socket' socket='/run/db.vnc'/></graphics>",
        "<graphics type='vnc'><listen type='socket'/></graphics>", null)]
    [InlineData("<serial type='file'><source path='/var/log/db.log'/></serial>",
        "<serial type='file'><source path='/var/log/db-test.log'/></serial>", "/var/log/db-test.log")]
    [InlineData("<console type='pty'><log file='/var/log/v1.2/db'/></console>",
        "<console type='pty'><log file='/var/log/v1.2/db-test'/></console>", "db-test")]
    [InlineData("<serial type='tcp'><source mode='bind' service='4555'/><protocol type='telnet'/></serial>", "<serial type='pty'/>", "tcp")]
    [InlineData("<channel type='unix'><source mode='bind' path='/run/db.agent'/><target type='virtio'/></channel>",
        "<channel type='unix'><target type='virtio'/></channel>", null)]
    [InlineData("<vsock><cid auto='no' address='7'/></vsock>", "<vsock><cid auto='yes'/></vsock>", null)]
    public void A_copy_shares_no_port_socket_or_log_with_its_original(string device, string expected, string? noted)
    {
        List<string> notes = [];
        var original = DomainXml.Parse($"<domain><name>db</name><uuid>{Guid.AllBitsSet}</uuid><devices>{device}</devices></domain>");

        var copy = new CopiedDefinition("test", notes.Add).Of(original);

        Assert.Equal(Tags(XElement.Parse(expected)), Tags(copy.Root.Element("devices")!.Elements().Single()));
        Assert.Equal(noted is null ? 0 : 1, notes.Count);
        Assert.All(notes, note => Assert.Contains(noted!, note, StringComparison.Ordinal));
    }

    [Fact]
    public void A_copy_has_its_own_switch_port_and_no_card_that_listens_where_the_original_does()
    {
        List<string> notes = [];
        var original = DomainXml.Parse($"""
            <domain><name>db</name><uuid>{Guid.AllBitsSet}</uuid><devices>
            <interface type='bridge'><virtualport><parameters interfaceid='{Guid.AllBitsSet}' profileid='kept'/></virtualport></interface>
            <interface type='server'><source port='5558'/></interface></devices></domain>
            """);

        var card = Assert.Single(new CopiedDefinition("test", notes.Add).Of(original).Root.Descendants("interface"));

        Assert.Equal("profileid", Assert.Single(card.Descendants("parameters").Attributes()).Name);
        Assert.Contains("type server", Assert.Single(notes), StringComparison.Ordinal);
    }

    static List<string> Tags(XElement device) =>
        [.. device.DescendantsAndSelf().Select(element => $"{element.Name} {string.Join(' ', element.Attributes())}")];
}

using System.Text.Json;
using OvirtSpm.Monitor.Orders;

namespace OvirtSpm.Monitor.Tests.Guests;

public sealed class EncryptedImageTests
{
    const string Nodes = """[{"node-name":"format","drv":"luks"},{"node-name":"storage","drv":"file","file":"/pool/db"}]""";

    const string Links = """
        {"nodes":[{"id":1,"type":"block-backend","name":"disk0"},{"id":2,"type":"block-driver","name":"format"},
          {"id":3,"type":"block-driver","name":"storage"}],
         "edges":[{"parent":1,"child":2,"name":"root"},{"parent":2,"child":3,"name":"file"}]}
        """;

    [Fact]
    public void The_file_below_a_LUKS_node_is_an_encrypted_raw_image()
    {
        var graph = BlockGraph.Read(JsonElement.Parse(Nodes), JsonElement.Parse(Links), devices: null, JsonElement.Parse("[]"));

        var image = Assert.Single(Assert.Single(graph.Chains).Images);
        Assert.Equal(("/pool/db", "raw", true), (image.Path, image.Format, image.IsEncrypted));
    }
}

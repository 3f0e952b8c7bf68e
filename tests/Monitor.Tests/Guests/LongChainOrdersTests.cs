using System.Text.Json;
using OvirtSpm.Monitor.Orders;
using OvirtSpm.Monitor.Qmp;

namespace OvirtSpm.Monitor.Tests.Guests;

/// <summary>libvirt cannot pass on the nested reply to query-blockstats for a chain of about 128 layers or more.</summary>
public sealed class LongChainOrdersTests
{
    const string Links = """
        {"nodes":[{"id":1,"type":"block-backend","name":"/machine/peripheral/virtio-disk0/virtio-backend"},
          {"id":2,"type":"block-backend","name":""},{"id":3,"type":"block-driver","name":"top"},
          {"id":4,"type":"block-driver","name":"base"}],
         "edges":[{"parent":1,"child":3,"name":"root"},{"parent":2,"child":4,"name":"root"},{"parent":3,"child":4,"name":"backing"}]}
        """;

    readonly GuestOrders orders = new((command, _) => Task.FromResult(JsonSerializer.Deserialize<JsonElement>(command switch
    {
        "query-blockstats" => throw new QmpCommandException(command, "GenericError", "failed to convert virJSONValue to yajl data"),
        "x-debug-query-block-graph" => Links,
        "query-named-block-nodes" => """[{"node-name":"top","drv":"qcow2"},{"node-name":"base","drv":"qcow2"}]""",
        _ => "[]",
    })));

    [Fact]
    public async Task The_devices_and_the_nodes_are_found_in_the_links_instead()
    {
        var chain = Assert.Single((await orders.GraphAsync())!.Chains);

        Assert.Equal(["top", "base"], chain.Images.Select(image => image.Node));
        Assert.Equal(["top", "base"], await orders.NodeNamesAsync());
    }
}

using System.Net;
using System.Net.Sockets;
using OvirtSpm.Api.Client;
using OvirtSpm.Contracts;
using OvirtSpm.SpmNode.Composition;

namespace OvirtSpm.SpmNode.Tests.Composition;

public sealed class ListenTests
{
    /// Two sockets on one port would share its connections: every other request for one node would reach the other.
    [Fact]
    public void A_second_node_on_the_same_address_is_refused()
    {
        using var first = NodeHost.Listen("127.0.0.1:0");
        var refusal = Assert.Throws<Refusal>(() => NodeHost.Listen($"{first.LocalEndPoint}"));
        Assert.Equal(RefusalCode.Conflict, refusal.Code);
    }

    [Fact]
    public async Task A_probe_is_answered_by_the_kernel_and_never_reaches_the_node()
    {
        using var listener = NodeHost.Listen("127.0.0.1:0");
        Assert.True(await NodeSocket.AcceptsAsync($"http://{listener.LocalEndPoint}"));
        using var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await client.ConnectAsync(listener.LocalEndPoint!, TestContext.Current.CancellationToken);
        client.Send("G"u8);

        using var first = await listener.AcceptAsync(TestContext.Current.CancellationToken);

        Assert.Equal(client.LocalEndPoint, first.RemoteEndPoint);
    }

    [Fact]
    public void A_node_that_is_restarted_gets_its_address_back_at_once()
    {
        IPEndPoint address;
        using (var first = NodeHost.Listen("127.0.0.1:0"))
        {
            address = (IPEndPoint)first.LocalEndPoint!;
            using var client = new Socket(SocketType.Stream, ProtocolType.Tcp);
            client.Connect(address);
            using var served = first.Accept();
            served.Shutdown(SocketShutdown.Both); // closed here first: this end waits out its TIME_WAIT
        }
        using var again = NodeHost.Listen($"{address}");
    }
}

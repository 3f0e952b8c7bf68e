using System.Net;
using System.Net.Sockets;
using System.Text;
using OvirtSpm.Api.Client;
using OvirtSpm.Contracts;

namespace OvirtSpm.Api.Tests;

public sealed class HttpClusterTransportTests : ClusterTransportContract, IAsyncDisposable
{
    readonly HttpClusterTransport transport = new(TimeSpan.FromSeconds(20));
    readonly List<ServedNode> served = [];

    internal override IClusterTransport Transport => transport;

    internal override IPeerNotices Notices => transport;

    internal override IEventNotices Events => transport;

    /// <summary>The port of a socket that is closed again.</summary>
    internal override string Nowhere
    {
        get
        {
            using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
            return $"http://{socket.LocalEndPoint}";
        }
    }

    internal override async Task<string> ServeAsync(ScriptedNode node)
    {
        var one = await ServedNode.StartAsync(node);
        served.Add(one);
        return one.Url;
    }

    /// As of a machine that is off: nobody answers the first packet. A listener whose queue is full does the same.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_machine_that_takes_no_connection_is_told_from_one_that_does_not_answer(bool withToken)
    {
        using var listener = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen(0);
        var fillers = Enumerable.Range(0, 4).Select(_ => new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { Blocking = false }).ToList();
        try
        {
            var connecting = fillers.Select(filler => filler.ConnectAsync(listener.LocalEndPoint!)).ToList();
            await Task.WhenAny(connecting);
            await using var client = new NodeClient($"{(withToken ? "https" : "http")}://{listener.LocalEndPoint}", TimeSpan.FromMinutes(5), withToken ? new TokenConnection([]) : null);
            var refused = await Assert.ThrowsAsync<Refusal>(client.StatusAsync);
            Assert.Equal((RefusalCode.Unavailable, true), (refused.Code, refused.NeverSent));
            Assert.Contains("did not accept a connection within 2 s", refused.Message, StringComparison.Ordinal);
        }
        finally
        {
            fillers.ForEach(filler => filler.Dispose());
        }
    }

    [Theory]
    [InlineData("200 OK", "<html>a proxy</html>")]
    [InlineData("200 OK", "")]
    [InlineData("200 OK", "null")]
    [InlineData("502 Bad Gateway", "<html>a proxy</html>")]
    [InlineData("500 Oops", "{}")]
    public async Task An_answer_that_is_not_this_APIs_is_a_refusal(string status, string body)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var answering = AnswerAsync(listener, $"HTTP/1.1 {status}\r\nContent-Type: text/html\r\nContent-Length: {Encoding.UTF8.GetByteCount(body)}\r\nConnection: close\r\n\r\n{body}");
        var refusal = await Assert.ThrowsAsync<Refusal>(() => transport.ExtendAsync($"http://{listener.LocalEndpoint}", new(1, 1, 1, 1), default));
        Assert.Equal(RefusalCode.Unavailable, refusal.Code);
        await answering;
    }

    /// Seen once in ten minutes of killed nodes: "Transport endpoint is not connected", from the connection's own set-up.
    [Fact]
    public async Task A_peer_that_dies_while_it_is_being_connected_to_is_asked_again_and_then_a_refusal()
    {
        var dying = new DyingPeer();
        await using var client = new NodeClient("http://127.0.0.1:1", handler: dying);
        Assert.Equal(RefusalCode.Unavailable, (await Assert.ThrowsAsync<Refusal>(client.StatusAsync)).Code);
        Assert.Equal(4, dying.Asked);
    }

    sealed class DyingPeer : HttpMessageHandler
    {
        public int Asked { get; private set; }

        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            Asked++;
            throw new SocketException((int)SocketError.NotConnected);
        }
    }

    [Fact]
    public async Task An_address_that_is_none_is_refused()
    {
        var refusal = await Assert.ThrowsAsync<Refusal>(() => transport.ExtendAsync("ftp://x", new(1, 1, 1, 1), default));
        Assert.Contains("http://HOST:PORT", refusal.Message, StringComparison.Ordinal);
    }

    public async ValueTask DisposeAsync()
    {
        await transport.DisposeAsync();
        foreach (var one in served)
        {
            await one.DisposeAsync();
        }
    }

    static async Task AnswerAsync(TcpListener listener, string answer)
    {
        using var client = await listener.AcceptTcpClientAsync();
        var stream = client.GetStream();
        var head = new byte[65536];
        var read = 0;
        while (!Encoding.ASCII.GetString(head, 0, read).Contains('}', StringComparison.Ordinal))
        {
            var more = await stream.ReadAsync(head.AsMemory(read));
            Assert.NotEqual(0, more);
            read += more;
        }
        await stream.WriteAsync(Encoding.UTF8.GetBytes(answer));
        client.Client.Shutdown(SocketShutdown.Send);
        while (await stream.ReadAsync(head) > 0)
        {
        }
    }
}

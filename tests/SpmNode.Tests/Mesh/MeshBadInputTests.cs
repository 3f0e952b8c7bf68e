using System.Buffers.Binary;
using System.Net.Security;
using System.Net.Sockets;
using OvirtSpm.Api.Client;
using OvirtSpm.Api.Tests;
using OvirtSpm.Contracts;
using OvirtSpm.Node.Mesh;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Mesh;

/// <summary>What strangers and broken peers send: refused, said once, and nobody else notices.</summary>
public sealed class MeshBadInputTests : IAsyncDisposable
{
    readonly MeshWorld world = new() { ConnectionsPerPeriod = 20 };
    readonly ScriptedNode answering = new();
    readonly MeshHost asker;
    readonly MeshHost host;

    public MeshBadInputTests() => (asker, host) = (world.Add(new ScriptedNode()), world.Add(answering));

    [Fact]
    public async Task Plain_TCP_is_refused()
    {
        await BeginAsync();
        using var client = new TcpClient("127.0.0.1", host.Peer!.Port);
        await client.GetStream().WriteAsync("GET / HTTP/1.1\r\n\r\n"u8.ToArray());
        Assert.Equal(0, await ReadToEndAsync(client.GetStream()));
        await StillAnswersAsync();
    }

    [Fact]
    public async Task Idle_connections_above_the_limit_are_closed_and_members_stay_connected()
    {
        await BeginAsync();
        var idle = Enumerable.Range(0, 60).Select(_ => new TcpClient("127.0.0.1", host.Peer!.Port)).ToList();
        try
        {
            await AsyncWait.UntilAsync(() => host.Log.Any(line => line.Contains("more than 20 arrived", StringComparison.Ordinal)));
            Assert.Equal(0, await ReadToEndAsync(idle[^1].GetStream()));
            await StillAnswersAsync();
        }
        finally
        {
            idle.ForEach(client => client.Dispose());
        }
    }

    [Fact]
    public async Task A_message_of_100_MB_is_refused_before_it_is_read()
    {
        await BeginAsync();
        using var client = new TcpClient("127.0.0.1", host.Peer!.Port);
        await using var stream = new SslStream(client.GetStream(), leaveInnerStreamOpen: false, (_, _, _, _) => true);
        await stream.AuthenticateAsClientAsync(new SslClientAuthenticationOptions { TargetHost = "spm", ClientCertificates = [asker.Key.Certificate] });
        var length = new byte[4];
        BinaryPrimitives.WriteInt32LittleEndian(length, 100_000_000);
        await stream.WriteAsync(length);
        await stream.WriteAsync(new byte[4096]);
        Assert.Equal(0, await ReadToEndAsync(stream));
        await StillAnswersAsync();
    }

    [Fact]
    public async Task A_message_that_names_its_own_type_makes_nothing()
    {
        await BeginAsync();
        await using var foreign = new ForeignSystem(asker.Key);
        foreign.Send(host.Peer!, new Dictionary<string, object> { ["a"] = new Version(1, 2) });
        foreign.Send(host.Peer!, new Dictionary<string, object> { ["b"] = new Version(1, 2) });
        static bool IsRefusal(string line) => line.Contains("Deserialization failed", StringComparison.Ordinal);
        await AsyncWait.UntilAsync(() => host.Log.Any(IsRefusal));
        await StillAnswersAsync();
        Assert.Single(host.Log, IsRefusal);
    }

    [Fact]
    public async Task A_peer_that_answers_nonsense_is_asked_over_HTTP()
    {
        await BeginAsync();
        await using var foreign = new ForeignSystem(host.Key, "nonsense");
        host.ToldPort = foreign.Port;
        await StillAnswersAsync("http");
    }

    public ValueTask DisposeAsync() => world.DisposeAsync();

    async Task BeginAsync()
    {
        world.Spm = asker.Self;
        await world.UntilAsync(() => asker.IsWith([host]) && host.IsWith([asker]));
    }

    async Task StillAnswersAsync(string way = "akka")
    {
        var ways = new List<string>();
        await using var http = new HttpClusterTransport(TimeSpan.FromSeconds(1)) { Sent = () => ways.Add("http") };
        var transport = new AkkaClusterTransport(() => asker.Node.System, asker, http, TimeSpan.FromSeconds(20), () => ways.Add("akka"));
        var asking = transport.ExtendAsync(host.Url, new ExtendVolumeRequest(1, 1, 1, 1) { Volume = "v" }, default);
        if (way == "http")
        {
            await Assert.ThrowsAsync<Refusal>(() => asking);
        }
        else
        {
            Assert.Equal(1, (await asking).AllocatedBytes);
        }
        Assert.Equal([way], ways);
        Assert.Equal(MeshPlace.Inside, host.Node.System!.Place);
    }

    static async Task<int> ReadToEndAsync(Stream stream)
    {
        try
        {
            using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(20));
            var buffer = new byte[65536];
            // TLS may say why it ends; no message follows.
            while (await stream.ReadAsync(buffer, limit.Token) is > 0 and < 64)
            {
            }
            return 0;
        }
        catch (IOException)
        {
            return 0;
        }
    }
}

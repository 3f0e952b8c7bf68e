using System.Net;
using System.Net.Sockets;
using System.Text;
using OvirtSpm.Api.Client;
using OvirtSpm.Api.Http;
using OvirtSpm.Contracts;
using OvirtSpm.Node.Mesh;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Api.Tests;

/// <summary>Two hosts with a program between them, and a host that changes its key.</summary>
public sealed class MemberRelayTests : IAsyncDisposable
{
    const string Volume = "892686f7-0000-4000-8000-000000000001";

    readonly string state = Directory.CreateTempSubdirectory("spm-relay-").FullName;
    readonly ScriptedNode spm = new();
    readonly NodeKey mine;
    readonly ScriptedMembers asking, answering;
    ServedNode? served;

    public MemberRelayTests()
    {
        mine = NodeKey.Open(Path.Combine(state, "a"), Guid.Empty);
        (asking, answering) = (new(mine), new(NodeKey.Open(Path.Combine(state, "b"), Guid.Empty)));
        answering.Known[mine.Hash] = 1;
    }

    [Fact]
    public async Task A_program_between_two_hosts_reads_nothing()
    {
        await using var relay = Relay.To(await ServeAsync());
        Assert.Equal(1, (await ExtendAsync(relay.Url)).AllocatedBytes);
        Assert.Single(spm.Extends);
        Assert.True(relay.Bytes.Length > 1000);
        foreach (var word in new[] { Volume, "HTTP/1.1", "allocatedBytes" })
        {
            Assert.DoesNotContain(word, relay.Text, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_program_between_two_hosts_changes_nothing()
    {
        // Wherever it begins: in the greeting, in the request, in the answer.
        foreach (var from in new[] { 40, 900, 1500, 2100 })
        {
            await using var relay = Relay.To(await ServeAsync(), spoilsFrom: from);
            var before = spm.Extends.Count();
            await Assert.ThrowsAsync<Refusal>(() => ExtendAsync(relay.Url));
            // What arrived was what was sent, or it did not arrive.
            Assert.All(spm.Extends.Skip(before), request => Assert.Equal((Volume, 1), (request.Volume, request.SizeBytes)));
        }
    }

    /// Both keys stand on the LUN for a while, then only the new one; the connection was made with the old one.
    [Fact]
    public async Task A_host_that_changes_its_key_goes_on_being_answered()
    {
        var clock = new ManualClock();
        var (url, change) = (await ServeAsync(), new KeyChange(mine, TimeSpan.FromSeconds(6), clock));
        asking.Addresses[new Uri(url).Port] = answering;
        await using var transport = new HttpClusterTransport(TimeSpan.FromSeconds(20), members: asking);
        await transport.ExtendAsync(url, Request, default);

        var (old, changed) = (mine.Hash, change.RequestAsync());
        Assert.True(change.Step(isPublished: true));
        answering.Known[mine.NextHash] = 1;
        // Not before both stand there, and everybody has read them.
        Assert.False(change.Step(isPublished: false));
        clock.Pass(TimeSpan.FromMinutes(1));
        Assert.False(change.Step(isPublished: true));
        clock.Pass(TimeSpan.FromSeconds(5));
        Assert.False(change.Step(isPublished: true));
        Assert.Equal(old, mine.Hash);
        clock.Pass(TimeSpan.FromSeconds(1));
        Assert.True(change.Step(isPublished: true));
        await changed;
        answering.Known.Remove(old);

        await transport.ExtendAsync(url, Request, default);
        Assert.Equal(2, spm.Extends.Count());
        using var again = NodeKey.Open(Path.Combine(state, "a"), Guid.Empty);
        Assert.Equal((mine.Hash, ""), (again.Hash, again.NextHash));
        Assert.NotEqual(old, again.Hash);
    }

    public async ValueTask DisposeAsync()
    {
        await (served?.DisposeAsync() ?? default);
        Directory.Delete(state, recursive: true);
    }

    static ExtendVolumeRequest Request => new(1, 1, 1, 1) { Volume = Volume };

    async Task<string> ServeAsync() => (served ??= await ServedNode.StartAsync(spm, new ApiServerOptions(members: answering))).Url;

    async Task<ExtendVolumeReply> ExtendAsync(string url)
    {
        asking.Addresses[new Uri(url).Port] = answering;
        await using var transport = new HttpClusterTransport(TimeSpan.FromSeconds(20), members: asking);
        return await transport.ExtendAsync(url, Request, default);
    }

    /// <summary>Passes on what two ends say to each other, and keeps or spoils it.</summary>
    sealed class Relay : IAsyncDisposable
    {
        readonly TcpListener listener = new(IPAddress.Loopback, 0);
        readonly MemoryStream seen = new();
        readonly int? spoilsFrom;
        readonly Task running;

        Relay(string url, int? spoilsFrom)
        {
            this.spoilsFrom = spoilsFrom;
            listener.Start();
            running = RunAsync(new Uri(url).Port);
        }

        public string Url => $"http://{listener.LocalEndpoint}";

        public byte[] Bytes
        {
            get
            {
                lock (seen)
                {
                    return seen.ToArray();
                }
            }
        }

        public string Text => Encoding.Latin1.GetString(Bytes);

        public static Relay To(string url, int? spoilsFrom = null) => new(url, spoilsFrom);

        public async ValueTask DisposeAsync()
        {
            listener.Dispose();
            await running;
        }

        async Task RunAsync(int port)
        {
            var passing = new List<Task>();
            try
            {
                while (true)
                {
                    passing.Add(PassAsync(await listener.AcceptTcpClientAsync(), port));
                }
            }
            catch (Exception closed) when (closed is SocketException or ObjectDisposedException)
            {
                await Task.WhenAll(passing);
            }
        }

        async Task PassAsync(TcpClient client, int port)
        {
            using var near = client;
            using var far = new TcpClient();
            await far.ConnectAsync(IPAddress.Loopback, port);
            await Task.WhenAny(CopyAsync(near, far), CopyAsync(far, near));
        }

        async Task CopyAsync(TcpClient from, TcpClient to)
        {
            var buffer = new byte[4096];
            try
            {
                while (await from.GetStream().ReadAsync(buffer) is > 0 and var count)
                {
                    lock (seen)
                    {
                        for (var at = 0; at < count; at++)
                        {
                            if (seen.Length + at >= spoilsFrom)
                            {
                                buffer[at] ^= 1;
                            }
                        }
                        seen.Write(buffer, 0, count);
                    }
                    await to.GetStream().WriteAsync(buffer.AsMemory(0, count));
                }
            }
            catch (Exception ended) when (ended is IOException or ObjectDisposedException or InvalidOperationException)
            {
                // One end has hung up.
            }
        }
    }
}

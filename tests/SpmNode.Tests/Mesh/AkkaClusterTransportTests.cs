using System.Collections.Concurrent;
using OvirtSpm.Api.Client;
using OvirtSpm.Api.Tests;
using OvirtSpm.Contracts;
using OvirtSpm.Node.Mesh;

namespace OvirtSpm.SpmNode.Tests.Mesh;

public sealed class AkkaClusterTransportTests : ClusterTransportContract, IAsyncDisposable
{
    readonly MeshWorld world = new();
    readonly HttpClusterTransport http;
    readonly ConcurrentQueue<string> ways = [];
    readonly MeshHost asker;
    readonly AkkaClusterTransport transport;

    public AkkaClusterTransportTests()
    {
        asker = world.Add(new ScriptedNode());
        http = new HttpClusterTransport(TimeSpan.FromSeconds(20)) { Sent = () => ways.Enqueue("http") };
        transport = new AkkaClusterTransport(() => asker.Node.System, asker, http, TimeSpan.FromSeconds(20), () => ways.Enqueue("akka"));
    }

    internal override IClusterTransport Transport => transport;

    internal override IPeerNotices Notices => transport;

    internal override IEventNotices Events => transport;

    internal override string Nowhere => "http://127.0.0.1:1";

    internal override async Task<string> ServeAsync(ScriptedNode node)
    {
        var host = world.Add(node);
        // Each host is the SPM once, so that all hosts that were served before have a connection to it.
        Array.ForEach([.. world.Hosts], one => one.IsInCore = false);
        world.Spm = host.Self;
        await world.UntilAsync(() => world.Hosts.All(one => one.Reaches(host) && host.Reaches(one)));
        return host.Url;
    }

    [Fact]
    public async Task No_request_went_another_way()
    {
        await The_request_arrives_whole_and_so_does_the_answer();
        await A_node_that_leads_no_more_sends_the_request_on();
        await A_notice_arrives_whole_and_so_does_what_its_reader_says();
        Assert.Equal(["akka", "akka", "akka"], ways.Where(way => way == "akka"));
        // The one to nowhere.
        Assert.Single(ways, "http");
    }

    /// What an SPM answers for a volume in ten thousand pieces does not fit into one of Akka's usual messages.
    [Fact]
    public async Task An_answer_of_many_pieces_arrives()
    {
        var pieces = Enumerable.Range(0, 10_000).Select(i => new SegmentReply("aaaaaa-aaaa-aaaa-aaaa-aaaa-aaaa-aaaaaa", i * (4L << 20), 4 << 20)).ToList();
        var url = await ServeAsync(new ScriptedNode { Extend = request => new(request.Volume, request.SizeBytes, 1L << 40, 5, 17, pieces) });
        Assert.Equal(pieces, (await transport.ExtendAsync(url, new(1, 1, 1, 1) { Volume = "v" }, default)).Segments);
        Assert.Equal(["akka"], ways);
    }

    public async ValueTask DisposeAsync()
    {
        await http.DisposeAsync();
        await world.DisposeAsync();
    }
}

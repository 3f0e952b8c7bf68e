using System.Net;
using System.Net.Sockets;
using OvirtSpm.Api.Client;
using OvirtSpm.Api.Tests;
using OvirtSpm.Contracts;
using OvirtSpm.Node.Mesh;

namespace OvirtSpm.SpmNode.Tests.Mesh;

public sealed class MeshNodeTests : IAsyncDisposable
{
    readonly MeshWorld world = new();

    MeshHost[] AddHosts(int number) => [.. Enumerable.Range(0, number).Select(_ => world.Add(new ScriptedNode()))];

    [Fact]
    public async Task Three_hosts_find_each_other_through_the_SPM()
    {
        var hosts = AddHosts(3);
        world.Spm = hosts[1].Self;
        await world.UntilAsync(() => hosts.All(host => host.IsWith(hosts)));
    }

    [Fact]
    public async Task Hosts_outside_the_core_send_messages_to_the_SPM_without_joining_and_connect_to_nobody_else()
    {
        var (spm, others) = (AddHosts(1)[0], AddHosts(3));
        Array.ForEach(others, host => host.IsInCore = false);
        world.Spm = spm.Self;
        await world.UntilAsync(() => others.All(host => host.Reaches(spm) && spm.Reaches(host)));

        await using var http = new HttpClusterTransport(TimeSpan.FromSeconds(1));
        var answers = 0;
        foreach (var host in others)
        {
            var transport = new AkkaClusterTransport(() => host.Node.System, host, http, TimeSpan.FromSeconds(20), () => answers++);
            await transport.ExtendAsync(spm.Url, new(1, 1, 1, 1) { Volume = "v" }, default);
        }
        Assert.Equal(3, answers);
        Assert.All(others, host => Assert.Equal((MeshPlace.Outside, 1), (host.Node.System!.Place, host.Node.System.Links)));
    }

    [Fact]
    [Trait("suite", "cluster")]
    public async Task A_former_SPM_closes_its_connections_to_all_hosts_and_the_others_keep_their_actor_systems()
    {
        var hosts = AddHosts(MeshStep.CoreHosts + 2);
        Array.ForEach(hosts, host => host.IsInCore = false);
        world.Spm = hosts[0].Self;
        await world.UntilAsync(() => hosts.All(host => host.Reaches(hosts[0])));
        var systems = hosts.Select(host => host.Node.System).ToList();

        world.Spm = hosts[1].Self;
        await world.UntilAsync(() => hosts.All(host => host == hosts[1] || host.Reaches(hosts[1]) && host.Node.System!.Links == 1));
        Assert.NotSame(systems[0], hosts[0].Node.System);
        Assert.Equal(systems.Skip(1), hosts.Skip(1).Select(host => host.Node.System));
    }

    [Fact]
    [Trait("suite", "local")]
    public async Task Hosts_with_IPv6_addresses_ask_each_other()
    {
        Assert.SkipUnless(Socket.OSSupportsIPv6, "this machine has no IPv6");
        await using var six = new MeshWorld { Address = IPAddress.IPv6Loopback };
        var (asker, host) = (six.Add(new ScriptedNode()), six.Add(new ScriptedNode()));
        six.Spm = host.Self;
        await six.UntilAsync(() => asker.IsWith([host]) && host.IsWith([asker]));
        await using var http = new HttpClusterTransport(TimeSpan.FromSeconds(1));
        var answers = 0;
        await new AkkaClusterTransport(() => asker.Node.System, asker, http, TimeSpan.FromSeconds(20), () => answers++).ExtendAsync(host.Url, new(1, 1, 1, 1) { Volume = "v" }, default);
        Assert.Equal(1, answers);
    }

    /// A firewall between the hosts that lets the API through and nothing else.
    [Fact]
    public async Task A_host_that_is_not_in_the_mesh_is_asked_over_HTTP_at_once()
    {
        var (asker, host) = (world.Add(new ScriptedNode()), world.Add(new ScriptedNode(), "http://127.0.0.1:1"));
        await world.UntilAsync(() => asker.Peer is not null && host.Peer is not null);
        await using var http = new HttpClusterTransport(TimeSpan.FromSeconds(1));
        var transport = new AkkaClusterTransport(() => asker.Node.System, asker, http, TimeSpan.FromMinutes(5), () => Assert.Fail("no message can arrive"));
        await Assert.ThrowsAsync<Refusal>(() => transport.ExtendAsync(host.Url, new(1, 1, 1, 1), default).WaitAsync(Hang.Limit));
    }

    [Fact]
    public async Task A_host_that_died_is_taken_off_when_the_LUN_says_so_and_its_next_life_is_let_in()
    {
        var hosts = AddHosts(3);
        world.Spm = hosts[0].Self;
        await world.UntilAsync(() => hosts.All(host => host.IsWith(hosts)));

        var former = hosts[2].Self!.Value;
        hosts[2].Generation++;
        await world.UntilAsync(() => hosts.All(host => host.IsWith(hosts) && !host.Node.System!.Members.Contains(former)));
    }

    /// The port of a host that died may be another program's by then. Akka ends the whole actor system of whoever finds one there.
    [Fact]
    public async Task A_program_that_speaks_no_TLS_at_a_hosts_address_ends_nothing()
    {
        using var nonsense = new TcpListener(IPAddress.Loopback, 0);
        nonsense.Start();
        var answering = AnswerAsync(nonsense, "HTTP/1.1 400 Bad Request\r\n\r\n");
        var hosts = AddHosts(3);
        world.Spm = hosts[0].Self;
        await world.UntilAsync(() => hosts[0].IsWith(hosts[..2]) && hosts[1].IsWith(hosts[..2]));
        var systems = hosts.Select(host => host.Node.System).ToList();

        hosts[2].ToldPort = ((IPEndPoint)nonsense.LocalEndpoint).Port;
        await using var http = new HttpClusterTransport(TimeSpan.FromSeconds(1));
        var transport = new AkkaClusterTransport(() => hosts[0].Node.System, hosts[0], http, TimeSpan.FromSeconds(20), () => { });
        var refusal = await Assert.ThrowsAsync<Refusal>(() => transport.ExtendAsync(hosts[2].Url, new(1, 1, 1, 1), default));
        Assert.Equal(RefusalCode.Unavailable, refusal.Code);

        await Task.Delay(500);
        Assert.Equal(systems, hosts.Select(host => host.Node.System));
        Assert.True(hosts[0].IsWith(hosts[..2]), hosts[0].Describe());
        nonsense.Stop();
        await answering;
    }

    [Fact]
    public async Task A_host_whose_key_is_not_on_the_LUN_is_not_heard()
    {
        var hosts = AddHosts(2);
        var stranger = world.Add(new ScriptedNode());
        stranger.IsKnown = false;
        world.Spm = hosts[0].Self;
        await world.UntilAsync(() => hosts.All(host => host.IsWith(hosts)) && stranger.Peer is not null);

        var answers = 0;
        await using var http = new HttpClusterTransport(TimeSpan.FromSeconds(1));
        var transport = new AkkaClusterTransport(() => stranger.Node.System, stranger, http, TimeSpan.FromSeconds(20), () => answers++);
        await Assert.ThrowsAsync<Refusal>(() => transport.ExtendAsync(hosts[0].Url, new(1, 1, 1, 1), default));
        Assert.Equal(0, answers);
        Assert.Equal(MeshPlace.Outside, stranger.Node.System!.Place);

        // Its record appears: nobody has to be started anew.
        stranger.IsKnown = true;
        await world.UntilAsync(() => stranger.IsWith(hosts));
    }

    public ValueTask DisposeAsync() => world.DisposeAsync();

    static async Task AnswerAsync(TcpListener listener, string words)
    {
        try
        {
            while (true)
            {
                using var client = await listener.AcceptSocketAsync();
                await client.ReceiveAsync(new byte[4096]);
                await client.SendAsync(System.Text.Encoding.ASCII.GetBytes(words));
            }
        }
        catch (Exception ended) when (ended is SocketException or ObjectDisposedException)
        {
            // The test is over.
        }
    }
}

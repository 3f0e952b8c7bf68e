using System.Net;
using System.Net.Http.Json;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using OvirtSpm.Api.Client;
using OvirtSpm.Api.Http;
using OvirtSpm.Contracts;
using OvirtSpm.Node.Mesh;

namespace OvirtSpm.Api.Tests;

/// <summary>Hosts that show their keys, people whose requests they pass on, and everybody else.</summary>
public sealed class MemberTlsTests : IAsyncDisposable
{
    readonly string state = Directory.CreateTempSubdirectory("spm-keys-").FullName;
    readonly List<IAsyncDisposable> ending = [];
    readonly ScriptedNode spm = new();
    readonly ScriptedMembers hosta, hostb, stranger;

    public MemberTlsTests()
    {
        (hosta, hostb, stranger) = (new(Key("a")), new(Key("b")), new(Key("c")));
        foreach (var host in new[] { hosta, hostb })
        {
            host.Known[NodeKey.HashOf(hosta.Certificate)] = 1;
            host.Known[NodeKey.HashOf(hostb.Certificate)] = 2;
        }
    }

    [Fact]
    public async Task Hosts_of_the_pool_ask_each_other_and_strangers_are_refused()
    {
        var url = await ServeAsync(spm, hostb);
        hosta.Addresses[new Uri(url).Port] = hostb;
        await using var asking = new HttpClusterTransport(TimeSpan.FromSeconds(20), members: hosta);
        Assert.Equal(1, (await asking.ExtendAsync(url, new(1, 1, 1, 1) { Volume = "v" }, default)).AllocatedBytes);

        stranger.Addresses[new Uri(url).Port] = hostb;
        await using var knocking = new HttpClusterTransport(TimeSpan.FromSeconds(20), members: stranger);
        await Assert.ThrowsAsync<Refusal>(() => knocking.ExtendAsync(url, new(1, 1, 1, 1) { Volume = "v" }, default));
        Assert.Single(spm.Extends);
    }

    [Fact]
    public async Task A_request_is_not_sent_before_the_hosts_key_is_announced()
    {
        var (url, key) = (await ServeAsync(spm, hostb), NodeKey.HashOf(hosta.Certificate));
        hosta.Addresses[new Uri(url).Port] = hostb;
        hostb.Known.Remove(key);
        hosta.Announcing = () => Task.Run(() => hostb.Known[key] = 1);
        await using var asking = new HttpClusterTransport(Hang.Limit, members: hosta);

        await asking.ExtendAsync(url, new(1, 1, 1, 1) { Volume = "v" }, default);

        Assert.Empty(hostb.Refused);
        Assert.Single(spm.Extends);
    }

    /// The first extend of a host that had just joined failed on a busy machine: the SPM "took no connection within 2 s".
    [Fact]
    public async Task A_host_waits_for_a_slow_handshake()
    {
        var url = await ServeAsync(spm, hostb);
        using var busy = new SlowListener();
        hosta.Addresses[busy.Port] = hostb;
        await using var asking = new HttpClusterTransport(Hang.Limit, members: hosta);

        var reply = await busy.ForwardAsync(asking.ExtendAsync(busy.Url, new(1, 1, 1, 1) { Volume = "v" }, default), url);

        Assert.Equal(1, reply.AllocatedBytes);
    }

    /// The port of a host that is off may be another one's: neither its answers nor its questions are believed.
    [Fact]
    public async Task A_host_with_another_key_at_an_address_is_not_asked()
    {
        var url = await ServeAsync(spm, hostb);
        hosta.Addresses[new Uri(url).Port] = stranger;
        await using var asking = new HttpClusterTransport(TimeSpan.FromSeconds(20), members: hosta);
        await Assert.ThrowsAsync<Refusal>(() => asking.ExtendAsync(url, new(1, 1, 1, 1) { Volume = "v" }, default));
        Assert.Empty(spm.Extends);
    }

    [Fact]
    public async Task A_host_that_is_declared_dead_has_no_say_on_a_connection_that_it_kept()
    {
        var url = await ServeAsync(spm, hostb);
        hosta.Addresses[new Uri(url).Port] = hostb;
        await using var asking = new HttpClusterTransport(TimeSpan.FromSeconds(20), members: hosta);
        await asking.ExtendAsync(url, new(1, 1, 1, 1) { Volume = "v" }, default);
        hostb.Known.Remove(NodeKey.HashOf(hosta.Certificate));
        Assert.Equal(RefusalCode.Denied, (await Assert.ThrowsAsync<Refusal>(() => asking.ExtendAsync(url, new(1, 1, 1, 1) { Volume = "v" }, default))).Code);

        // The same refusal while the host knows that it is rejoining: its callers wait.
        hosta.IsAnnounced = false;
        var rejoining = await Assert.ThrowsAsync<Refusal>(() => asking.ExtendAsync(url, new(1, 1, 1, 1) { Volume = "v" }, default));
        Assert.Equal(RefusalCode.Unavailable, rejoining.Code);
        Assert.Contains("is joining the pool", rejoining.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Without_TLS_and_without_a_key_only_a_persons_own_role_counts()
    {
        var url = await ServeAsync(spm, hostb, new Nobody());
        using var http = new HttpClient(new SocketsHttpHandler { SslOptions = new SslClientAuthenticationOptions { RemoteCertificateValidationCallback = (_, _, _, _) => true } });
        foreach (var scheme in new[] { "http", "https" })
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, $"{scheme}{url[4..]}/v1/status");
            // Believed from hosts of the pool only.
            request.Headers.Add(Access.CallerHeader, "Admin root");
            Assert.Equal(HttpStatusCode.Unauthorized, (await http.SendAsync(request)).StatusCode);
            Assert.Equal(HttpStatusCode.OK, (await http.GetAsync($"{scheme}{url[4..]}/healthz")).StatusCode);
        }
    }

    [Fact]
    public async Task A_persons_request_is_passed_on_with_the_persons_role()
    {
        var url = await ServeAsync(spm, hostb, new Nobody());
        hosta.Addresses[new Uri(url).Port] = hostb;
        using var forwarder = new Forwarder(hosta, spm.Status);
        var person = new Caller(Role.Operator, "Zoë, user 1000");
        var first = await ServeAsync(new ScriptedNode { Leader = () => url }, hosta, new Known(person), new Always(forwarder));
        await using var client = new NodeClient(first);

        Assert.Equal(7, (await client.AskAsync(new ExtendVolumeRequest(7, null, null, null) { Volume = "v" })).AllocatedBytes);
        Assert.Equal("v", Assert.Single(spm.Extends).Volume);
        Assert.Equal("Zoë, user 1000, through host id 1", Assert.Single(spm.Noted.Events).By);
        var refusal = await Assert.ThrowsAsync<Refusal>(() => client.AskAsync(new SpaceRequest(null, null, null)));
        Assert.Equal(RefusalCode.Denied, refusal.Code);
        Assert.DoesNotContain(spm.Asked, asked => asked is SpaceRequest);
    }

    /// The next host took the first one's page for another site's, and refused whatever it changed.
    [Fact]
    public async Task What_the_page_of_one_host_asks_is_passed_on_to_another()
    {
        var url = await ServeAsync(spm, hostb, new Nobody());
        hosta.Addresses[new Uri(url).Port] = hostb;
        using var forwarder = new Forwarder(hosta, spm.Status);
        var first = await ServeAsync(new ScriptedNode { Leader = () => url }, hosta, new Known(new Caller(Role.Operator, "Ann")), new Always(forwarder));
        using var http = new HttpClient { DefaultRequestHeaders = { { "Origin", first }, { "Sec-Fetch-Site", "same-origin" } } };
        using var answer = await http.DeleteAsync($"{first}/v1/volumes/v");
        Assert.Equal(HttpStatusCode.OK, answer.StatusCode);
        Assert.Equal("v", Assert.Single(spm.Asked.OfType<DeleteVolumeRequest>()).Volume);
    }

    /// A disk called 'vm%201' was asked for, and 'vm 1' was deleted.
    [Theory]
    [InlineData("vm%201")]
    [InlineData("a%2fb")]
    [InlineData("a/b")]
    [InlineData("büro 2+?#&%")]
    public async Task A_name_is_the_same_on_the_host_that_answers(string volume)
    {
        var url = await ServeAsync(spm, hostb, new Known(new Caller(Role.Admin, "root")));
        hosta.Addresses[new Uri(url).Port] = hostb;
        using var forwarder = new Forwarder(hosta, spm.Status);
        foreach (var passing in new IForwarder?[] { null, new Always(forwarder) })
        {
            var first = await ServeAsync(new ScriptedNode { Leader = () => url }, hosta, new Known(new Caller(Role.Admin, "root")), passing);
            await using var client = new NodeClient(first);
            await client.AskAsync(new DeleteVolumeRequest(volume));
            await client.AskAsync(new RemoveGrantRequest(volume));
        }
        Assert.Equal([volume, volume], spm.Asked.OfType<DeleteVolumeRequest>().Select(asked => asked.Volume));
        Assert.Equal([volume, volume], spm.Asked.OfType<RemoveGrantRequest>().Select(asked => asked.Name));
    }

    [Theory]
    [InlineData(false, false, HttpStatusCode.OK)]
    [InlineData(true, true, HttpStatusCode.OK)]
    [InlineData(true, false, HttpStatusCode.ServiceUnavailable)]
    public async Task A_browser_is_never_redirected_and_an_anonymous_one_reaches_only_an_open_host(
        bool isAnonymous, bool isOpen, HttpStatusCode expected)
    {
        var url = await ServeAsync(spm, hostb, isOpen ? new Known(Caller.Anonymous) : new Nobody());
        (hosta.Addresses[new Uri(url).Port], hostb.IsOpen) = (hostb, isOpen);
        using var response = await PostFromBrowserAsync(url, isAnonymous ? Caller.Anonymous : new Caller(Role.Admin, "root"));
        Assert.Equal(expected, response.StatusCode);
        Assert.Equal(expected == HttpStatusCode.OK ? 1 : 0, spm.Extends.Count());
    }

    [Fact]
    public async Task An_anonymous_browser_does_not_reach_a_closed_host_through_an_open_one()
    {
        var closed = await ServeAsync(spm, hostb, new Known(new Caller(Role.Admin, "root")));
        var keys = new ScriptedMembers(Key("c")) { IsOpen = true };
        var open = await ServeAsync(new ScriptedNode { Leader = () => closed }, keys, new Known(Caller.Anonymous));
        (hosta.Addresses[new Uri(closed).Port], hosta.Addresses[new Uri(open).Port]) = (hostb, keys);
        using var response = await PostFromBrowserAsync(open, Caller.Anonymous);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, response.StatusCode);
        Assert.Empty(spm.Extends);
    }

    /// The role went to another host between the question and the answer.
    [Fact]
    public async Task A_request_that_is_passed_on_reaches_the_next_SPM()
    {
        var next = await ServeAsync(spm, hostb, new Nobody());
        var former = await ServeAsync(new ScriptedNode { Leader = () => next }, hostb, new Nobody());
        (hosta.Addresses[new Uri(next).Port], hosta.Addresses[new Uri(former).Port]) = (hostb, hostb);
        using var forwarder = new Forwarder(hosta, spm.Status);
        var first = await ServeAsync(new ScriptedNode { Leader = () => former }, hosta, new Known(new Caller(Role.Admin, "root")), new Always(forwarder));
        await using var client = new NodeClient(first);
        Assert.Equal(7, (await client.AskAsync(new ExtendVolumeRequest(7, null, null, null) { Volume = "v" })).AllocatedBytes);
        Assert.Single(spm.Extends);
    }

    [Fact]
    public void On_one_machine_root_asks_the_other_node_himself_and_anybody_is_passed_on_nowhere()
    {
        hosta.Addresses[7400] = hostb;
        using var forwarder = new Forwarder(hosta, spm.Status);
        Assert.True(forwarder.ShouldForward("http://192.0.2.1:7400", new Caller(Role.Admin, "root")));
        Assert.False(forwarder.ShouldForward("http://127.0.0.1:7400", new Caller(Role.Admin, "root")));
        Assert.True(forwarder.ShouldForward("http://127.0.0.1:7400", new Caller(Role.Operator, "user 1000")));
        Assert.False(forwarder.ShouldForward("http://192.0.2.1:7400", Caller.Anonymous));
        Assert.False(forwarder.ShouldForward("http://192.0.2.1:7401", new Caller(Role.Admin, "root")));
    }

    /// It is SPM, and its key comes to the LUN a moment after its address.
    [Fact]
    public async Task An_SPM_that_has_just_joined_is_waited_for()
    {
        hosta.Looks = 3;
        using var forwarder = new Forwarder(hosta, spm.Status);
        var root = new Caller(Role.Admin, "root");
        Assert.False(forwarder.ShouldForward("http://192.0.2.1:7400", root));
        await forwarder.WaitForKeyAsync("http://192.0.2.1:7400", root);
        Assert.True(forwarder.ShouldForward("http://192.0.2.1:7400", root));
    }

    /// As an import sends them: more than a node takes in one request otherwise, and never kept in memory.
    [Fact]
    public async Task Pieces_of_a_disk_are_passed_on()
    {
        var disks = new ScriptedDisks();
        var leader = new ScriptedNode { Transfers = disks };
        var url = await ServeAsync(leader, hostb, new Nobody());
        hosta.Addresses[new Uri(url).Port] = hostb;
        using var forwarder = new Forwarder(hosta, spm.Status);
        var first = await ServeAsync(new ScriptedNode { Leader = () => url }, hosta, new Known(new Caller(Role.Admin, "root")), new Always(forwarder));
        using var http = new HttpClient();
        var answer = await http.PutAsync($"{first}/v1/transfers/none/content", new ByteArrayContent(new byte[3 << 20]));
        var direct = await http.PutAsync($"{await ServeAsync(leader, null)}/v1/transfers/none/content", new ByteArrayContent(new byte[3 << 20]));
        Assert.Equal((direct.StatusCode, await direct.Content.ReadAsStringAsync()), (answer.StatusCode, await answer.Content.ReadAsStringAsync()));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var one in ending)
        {
            await one.DisposeAsync();
        }
        Directory.Delete(state, recursive: true);
    }

    NodeKey Key(string name) => NodeKey.Open(Path.Combine(state, name), Guid.Empty);

    async Task<string> ServeAsync(ScriptedNode node, ScriptedMembers? keys, ICallers? callers = null, IForwarder? forwarder = null)
    {
        var served = await ServedNode.StartAsync(node, new ApiServerOptions(callers, members: keys, forwarder: forwarder));
        ending.Add(served);
        return served.Url;
    }

    async Task<HttpResponseMessage> PostFromBrowserAsync(string leader, Caller user)
    {
        using var forwarder = new Forwarder(hosta, spm.Status);
        var page = await ServeAsync(new ScriptedNode { Leader = () => leader }, hosta, new Known(user), forwarder);
        using var http = new HttpClient(new SocketsHttpHandler { AllowAutoRedirect = false, UseProxy = false });
        http.DefaultRequestHeaders.Add("Sec-Fetch-Site", "same-origin");
        return await http.PostAsJsonAsync($"{page}/v1/volumes/v/extend", new { sizeBytes = 7 });
    }

    sealed class Nobody : ICallers
    {
        public ValueTask<Caller?> FindAsync(Socket connection) => new(new Caller(Role.None, "a program on another machine"));
    }

    sealed class Known(Caller person) : ICallers
    {
        public ValueTask<Caller?> FindAsync(Socket connection) => new(person);
    }

    /// <summary>Between hosts of one machine nothing is passed on.</summary>
    sealed class Always(IForwarder forwarder) : IForwarder
    {
        public bool ShouldForward(string url, Caller caller, bool followsRedirects) => true;

        public Task WaitForKeyAsync(string url, Caller caller, bool followsRedirects) => Task.CompletedTask;

        public Task ForwardAsync(Microsoft.AspNetCore.Http.HttpContext context, string url, Caller caller) => forwarder.ForwardAsync(context, url, caller);
    }
}

using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using OvirtSpm.Api.Client;
using OvirtSpm.Api.Http;
using OvirtSpm.Contracts;

namespace OvirtSpm.Api.Tests;

/// <summary>What a caller learns when its request is sent on and does not arrive.</summary>
public sealed class NodeCallsTests
{
    /// Guests' extends went through the proxy of the environment, which does not know the hosts' network. Loopback is left out by
    /// .NET when the environment names the proxy; not when the program does, as here.
    [Fact]
    public async Task Between_nodes_there_is_no_proxy()
    {
        await using var served = await ServedNode.StartAsync(new ScriptedNode());
        var (before, proxy) = (HttpClient.DefaultProxy, new AskedProxy());
        HttpClient.DefaultProxy = proxy;
        try
        {
            await using var client = new NodeClient(served.Url);
            await client.StatusAsync();
        }
        finally
        {
            HttpClient.DefaultProxy = before;
        }
        Assert.DoesNotContain(proxy.Asked, asked => asked.Authority == new Uri(served.Url).Authority);
    }

    [Theory]
    [InlineData("1.4.0", "live", true)]
    [InlineData("1.4.0", "free", false)]
    [InlineData("1.5.0", "live", false)]
    public async Task A_remote_command_is_refused_only_by_a_running_node_that_is_too_old(string build, string state, bool isRefused)
    {
        var node = new ScriptedNode { Known = [new(2, "b", state, 1, "http://b:7400", "hsm", 1, "device", build, 0, false, "node")] };
        await using var served = await ServedNode.StartAsync(node);
        await using var client = new NodeClient(served.Url);

        var refusal = await Record.ExceptionAsync(client.RequireReleaseAsync);

        Assert.Equal(isRefused, refusal?.Message.Contains("Upgrade that pool to 1.5.0 first", StringComparison.Ordinal) == true);
    }

    /// A node of an older version redirects so; it went round fifty times and "answered 307 without a reason of ours".
    [Fact]
    public async Task An_SPM_whose_address_leads_back_to_the_caller_is_told_with_the_option_that_mends_it()
    {
        var node = new ScriptedNode();
        await using var served = await ServedNode.StartAsync(node);
        node.Leader = () => served.Url;
        await using var client = new NodeClient(served.Url);
        var refusal = await Assert.ThrowsAsync<Refusal>(() => client.AskAsync(new DeleteVolumeRequest("v")));
        Assert.Equal(RefusalCode.Unavailable, refusal.Code);
        Assert.Contains($"--listen ADDRESS:{new Uri(served.Url).Port}", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Under_quick_takeover_an_SPM_that_does_not_answer_is_said_to_be_replaced_within_seconds()
    {
        var dead = Nowhere();
        var node = new ScriptedNode { Leader = () => dead, LeaderUrl = dead, LeaderSilentSeconds = 4, LeaderMayBeDeposed = true };
        await using var served = await ServedNode.StartAsync(node);
        await using var client = new NodeClient(served.Url);
        var refusal = await Assert.ThrowsAsync<Refusal>(() => client.AskAsync(new DeleteVolumeRequest("v")));
        Assert.Contains("If it is dead, another host takes over within seconds.", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task R32_a_probe_succeeds_only_where_a_node_listens()
    {
        await using var served = await ServedNode.StartAsync(new ScriptedNode());
        Assert.True(await NodeSocket.AcceptsAsync(served.Url));
        Assert.False(await NodeSocket.AcceptsAsync(Nowhere()));
        Assert.False(await NodeSocket.AcceptsAsync(null));
    }

    /// "no answer from http://…: Is the node running there?" named the node that had answered.
    [Fact]
    public async Task An_SPM_that_does_not_answer_is_named_with_the_time_until_the_next_one()
    {
        var dead = Nowhere();
        await using var served = await ServedNode.StartAsync(new ScriptedNode { Leader = () => dead, LeaderUrl = dead, LeaderName = "vm", LeaderSilentSeconds = 4 });
        await using var client = new NodeClient(served.Url);
        var refusal = await Assert.ThrowsAsync<Refusal>(() => client.AskAsync(new DeleteVolumeRequest("v")));
        Assert.StartsWith($"the SPM 'vm' does not answer at {dead} (", refusal.Message, StringComparison.Ordinal);
        Assert.Contains("renewed its lease 4 s ago; if it is dead, another host takes over within 9 s", refusal.Message, StringComparison.Ordinal);
        Assert.DoesNotContain(served.Url, refusal.Message, StringComparison.Ordinal);
    }

    /// The next SPM answers at once for work that it knows from the journal: whoever waited for its end asked all the time.
    [Fact]
    public async Task Who_waits_for_the_end_of_work_does_not_ask_more_often_when_the_answer_comes_at_once()
    {
        var tasks = new RememberedTask();
        await using var served = await ServedNode.StartAsync(new ScriptedNode { Tasks = tasks });
        await using var client = new NodeClient(served.Url);
        var started = Stopwatch.GetTimestamp();
        Assert.False((await client.TaskAsync("t", TimeSpan.FromMilliseconds(200))).HasEnded);
        Assert.True(Stopwatch.GetElapsedTime(started) > TimeSpan.FromMilliseconds(150), "it did not wait");
    }

    static string Nowhere()
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        return $"http://{socket.LocalEndPoint}";
    }

    sealed class AskedProxy : IWebProxy
    {
        public System.Collections.Concurrent.ConcurrentQueue<Uri> Asked { get; } = [];

        public ICredentials? Credentials { get; set; }

        public Uri? GetProxy(Uri destination)
        {
            Asked.Enqueue(destination);
            return null;
        }

        public bool IsBypassed(Uri host)
        {
            Asked.Enqueue(host);
            return true;
        }
    }

    sealed class RememberedTask : ITaskService
    {
        static readonly TaskReply running = new("t", "copy", "v", "running", 0.5, false, null, null, null);

        public TaskReply Begin(ITaskRequest request) => running;

        public Task<TReply> EndOfAsync<TReply>(TaskReply begun) => throw new NotSupportedException("no test here waits so");

        public IReadOnlyList<TaskReply> List() => [running];

        public Task<TaskReply> GetAsync(string task, TimeSpan wait) => Task.FromResult(running);

        public void SetPurpose(string task, string purpose) => throw new NotSupportedException("no test here transfers");

        public TaskReply Cancel(string task) => running;
    }
}

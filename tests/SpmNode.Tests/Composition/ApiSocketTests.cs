using Microsoft.Extensions.Logging.Abstractions;
using OvirtSpm.Api.Client;
using OvirtSpm.Api.Tests;
using OvirtSpm.Contracts;
using OvirtSpm.Linux.Processes;
using OvirtSpm.Node.Startup;
using OvirtSpm.SpmNode.Composition;
using OvirtSpm.Terminal;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Composition;

public sealed class ApiSocketTests : IDisposable
{
    /// <summary>Not the user who runs the tests: a node trusts its own user.</summary>
    static readonly uint Stranger = Native.geteuid() + 1;

    readonly string state = Directory.CreateTempSubdirectory("spm-api-").FullName;

    string SocketPath => SocketPlace.OfApi(state);

    [Fact]
    public void A_node_has_a_socket_of_its_own()
    {
        Assert.Equal("/run/spm/api.sock", SocketPlace.OfApi("/var/lib/spm"));
        Assert.Equal("/srv/node2/run/api.sock", SocketPlace.OfApi("/srv/node2"));
        var (one, other) = (SocketPlace.OfApi("/" + new string('x', 100)), SocketPlace.OfApi("/" + new string('y', 100)));
        Assert.StartsWith("/run/spm/", one, StringComparison.Ordinal);
        Assert.NotEqual(one, other);
    }

    /// Over TCP nobody is let in here, so whoever is answered came through the socket.
    [Fact]
    public async Task Commands_of_this_host_ask_over_the_socket_and_are_sent_on_to_the_SPM_over_TCP()
    {
        using var socket = ApiSocket.Open(SocketPath, group: null, NullLogger.Instance)!;
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.GroupWrite, File.GetUnixFileMode(SocketPath));
        var (node, spm) = (new ScriptedNode(), new ScriptedNode());
        await using var leader = await ServedNode.StartAsync(spm);
        var callers = new LocalCallers(isOpen: false, isLoopbackOpen: false, hasGroup: false, TimeProvider.System)
        {
            OwnerOf = (_, _) => Stranger,
        };
        await using var served = await ServedNode.StartAsync(node, new(callers, local: socket.Listener));
        await using var overTcp = new NodeClient(served.Url);
        Assert.Equal(RefusalCode.Denied, (await Assert.ThrowsAsync<Refusal>(() => overTcp.AskAsync(new ListVolumesRequest()))).Code);

        Assert.Equal("unix://" + SocketPath, LocalNode.Url(state));
        await using var client = new NodeClient(LocalNode.Url(state));
        Assert.NotEmpty(await client.AskAsync(new ListVolumesRequest()));
        var extend = new ExtendVolumeRequest(1, null, null, null) { Volume = "x" };
        await client.AskAsync(extend);
        Assert.Equal(Native.geteuid() == 0 ? "root" : $"user {Native.geteuid()}", Assert.Single(node.Noted.Events).By);
        node.Leader = () => leader.Url;
        await client.AskAsync(extend);
        Assert.Equal((1, 1), (node.Extends.Count(), spm.Extends.Count()));
    }

    /// A killed node leaves its socket behind.
    [Fact]
    public void Where_nobody_answers_at_the_socket_commands_ask_over_TCP_and_the_next_node_takes_its_place()
    {
        var killed = ApiSocket.Open(SocketPath, group: null, NullLogger.Instance)!;
        killed.Listener.Dispose();
        Assert.True(File.Exists(SocketPath));
        Assert.Equal("http://127.0.0.1:7400", LocalNode.Url(state));
        using (ApiSocket.Open(SocketPath, group: null, NullLogger.Instance))
        {
            Assert.Equal("unix://" + SocketPath, LocalNode.Url(state));
        }
        Assert.False(File.Exists(SocketPath));
    }

    [Fact]
    public void A_node_ends_in_order_when_somebody_removed_its_sockets_directory()
    {
        using var socket = ApiSocket.Open(SocketPath, group: null, NullLogger.Instance)!;
        Directory.Delete(Path.GetDirectoryName(SocketPath)!, recursive: true);
    }

    [Fact]
    public void A_socket_that_cannot_be_made_stops_a_node_only_when_a_group_needs_it()
    {
        File.WriteAllText(Path.Combine(state, "run"), "in the way");
        var log = new ListLogger();
        Assert.Null(ApiSocket.Open(SocketPath, group: null, log));
        Assert.Contains(log, line => line.Contains(SocketPath, StringComparison.Ordinal));
        Assert.Equal(RefusalCode.Conflict, Assert.Throws<Refusal>(() => ApiSocket.Open(SocketPath, "root", log)).Code);
        File.Delete(Path.Combine(state, "run"));
        Assert.Equal(RefusalCode.Invalid, Assert.Throws<Refusal>(() => ApiSocket.Open(SocketPath, "no-such-group", log)).Code);
    }

    public void Dispose() => Directory.Delete(state, recursive: true);
}

using System.Net;
using System.Net.Sockets;
using OvirtSpm.Api.Http;
using OvirtSpm.Linux.Processes;
using OvirtSpm.SpmNode.Composition;

namespace OvirtSpm.SpmNode.Tests.Composition;

public sealed class LocalCallersTests : IDisposable
{
    /// <summary>Not the user who runs the tests: a node trusts its own user.</summary>
    static readonly uint Somebody = Native.geteuid() + 1;

    readonly Socket listener = NodeHost.Listen("127.0.0.1:0");
    readonly Socket client = new(SocketType.Stream, ProtocolType.Tcp);
    readonly Socket served;

    public LocalCallersTests()
    {
        client.Connect(listener.LocalEndPoint!);
        served = listener.Accept();
    }

    [Fact]
    public async Task Over_loopback_root_may_do_everything_and_other_users_nothing()
    {
        Assert.Equal(new Caller(Role.Admin, "root"), await Callers((_, _) => 0).FindAsync(served));
        Assert.Equal(new Caller(Role.None, $"user {Somebody}"), await Callers((_, _) => Somebody).FindAsync(served));
        Assert.Equal(Role.Admin, (await Callers((_, _) => Somebody, isOpen: true).FindAsync(served))!.Role);
    }

    /// A table that changes while it is read may miss a line. Another node's extend must not fail for that.
    [Fact]
    public async Task An_owner_who_is_not_seen_at_once_is_looked_for_again()
    {
        var looks = 0;
        Assert.Equal(Role.Admin, (await Callers((_, _) => ++looks < 5 ? null : 0).FindAsync(served))!.Role);
        Assert.Null(await Callers((_, _) => null).FindAsync(served));
    }

    public void Dispose()
    {
        served.Dispose();
        client.Dispose();
        listener.Dispose();
    }

    static LocalCallers Callers(Func<IPEndPoint, IPEndPoint, uint?> ownerOf, bool isOpen = false) => new(isOpen, isLoopbackOpen: isOpen, hasGroup: true, TimeProvider.System) { OwnerOf = ownerOf };
}

using System.Net;
using System.Net.Sockets;
using OvirtSpm.Linux;
using OvirtSpm.Linux.Processes;
using OvirtSpm.SpmNode.Composition;

namespace OvirtSpm.Linux.Tests;

public sealed class SocketOwnerTests
{
    /// .NET's HttpClient and many others open sockets for both families, and the kernel lists those elsewhere.
    [Theory]
    [InlineData("127.0.0.1", false)]
    [InlineData("127.0.0.1", true)]
    [InlineData("::1", true)]
    public void The_other_end_of_a_connection_is_this_tests_user_until_it_is_closed(string address, bool bothFamilies)
    {
        using var listener = NodeHost.Listen($"{new IPEndPoint(IPAddress.Parse(address), 0)}");
        using var client = bothFamilies ? new Socket(SocketType.Stream, ProtocolType.Tcp) : new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        client.Connect(listener.LocalEndPoint!);
        using var served = listener.Accept();
        var (theirs, ours) = ((IPEndPoint)served.RemoteEndPoint!, (IPEndPoint)served.LocalEndPoint!);
        Assert.Equal([Native.geteuid(), Native.geteuid(), Native.geteuid()], Ask());
        client.Dispose();
        Assert.Equal([null, null, null], Ask());

        uint?[] Ask() => [SocketDiagnosis.OwnerOf(theirs, ours), SocketOwner.InTables(theirs, ours), SocketOwner.OfTcp(theirs, ours)];
    }

    /// The lines are the kernel's: this end, the other end of another user, one of root that is closed, and one that nobody holds any more.
    [Fact]
    public void Only_an_open_connection_of_that_very_client_has_an_owner()
    {
        var folder = Directory.CreateTempSubdirectory("spm-net-");
        File.WriteAllLines(Path.Combine(folder.FullName, "tcp"),
        [
            "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode",
            "   0: 0100007F:1CE8 0100007F:A0B2 01 00000000:00000000 00:00000000 00000000     0        0 4242 1 0000000000000000 20 4 30 10 -1",
            "   1: 0100007F:A0B2 0100007F:1CE8 01 00000000:00000000 00:00000000 00000000  1000        0 4243 1 0000000000000000 20 4 30 10 -1",
            "   2: 0100007F:A0B3 0100007F:1CE8 05 00000000:00000000 00:00000000 00000000     0        0 0 1 0000000000000000",
            "   3: 0100007F:A0B4 0100007F:1CE8 01 00000000:00000000 00:00000000 00000000     0        0 0 1 0000000000000000",
        ]);
        var node = new IPEndPoint(IPAddress.Loopback, 0x1CE8);
        Assert.Equal([1000u, null, null, null], new[] { 0xA0B2, 0xA0B3, 0xA0B4, 0xA0B5 }.Select(port => SocketOwner.InTables(new IPEndPoint(IPAddress.Loopback, port), node, folder.FullName)));
        folder.Delete(recursive: true);
    }
}

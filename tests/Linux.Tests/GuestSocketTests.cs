using System.Net.Sockets;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Linux.Tests;

public sealed class GuestSocketTests
{
    [Fact]
    public void A_client_is_found_before_and_after_it_is_accepted()
    {
        var path = Path.Combine(Path.GetTempPath(), $"spm {Guid.NewGuid():N}.nbd");
        using var listener = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        listener.Bind(new UnixDomainSocketEndPoint(path));
        listener.Listen();
        Assert.False(GuestSocket.HasClients(path));

        using var client = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        client.Connect(new UnixDomainSocketEndPoint(path));
        Assert.True(GuestSocket.HasClients(path));

        using var accepted = listener.Accept();
        Assert.True(GuestSocket.HasClients(path));
    }
}

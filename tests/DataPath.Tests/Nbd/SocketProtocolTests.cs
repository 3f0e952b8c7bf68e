using System.Net.Sockets;

namespace OvirtSpm.DataPath.Tests.Nbd;

public sealed class SocketProtocolTests : NbdProtocolTests
{
    protected override Stream StreamOf(Socket socket) => new NetworkStream(socket);
}

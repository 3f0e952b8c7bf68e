using System.Net;
using System.Net.Sockets;
using OvirtSpm.Api.Http;
using OvirtSpm.Contracts;

namespace OvirtSpm.SpmNode.Tests.Surface;

/// <summary>Tells a test's user from the node, which calls its own API as an admin for the steps of an operation.</summary>
sealed class UserAndNode : ICallers
{
    static readonly IPAddress UsersAddress = IPAddress.Parse("127.0.0.2");

    static readonly Caller Admin = new(Role.Admin, "'Ann'", HasToken: true);

    public Caller User { get; set; } = Admin;

    public static HttpClient ClientOfUser() => new(new SocketsHttpHandler
    {
        ConnectCallback = async (context, stop) =>
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(UsersAddress, 0));
            await socket.ConnectAsync(context.DnsEndPoint, stop);
            return new NetworkStream(socket, ownsSocket: true);
        },
    });

    public ValueTask<Caller?> FindAsync(Socket connection) =>
        new(UsersAddress.Equals((connection.RemoteEndPoint as IPEndPoint)?.Address) ? User : Admin);
}

using System.Net.Sockets;
using Microsoft.AspNetCore.Http;

namespace OvirtSpm.Api.Http;

/// <summary>G11: the socket of a backup's NBD server, which the node connects to a client that cannot reach it.</summary>
/// <param name="IsOwn">The node has chosen the path, and not the caller who began the task.</param>
/// <param name="Closed">Fires before the task removes its exports.</param>
sealed record BackupSocket(string Path, bool IsOwn, CancellationToken Closed)
{
    static readonly TimeSpan GreetingTimeout = TimeSpan.FromSeconds(20);

    static ReadOnlySpan<byte> Greeting => "NBDMAGIC"u8;

    public async Task ServeAsync(HttpContext http)
    {
        // The node connects as root, and a path that the caller has chosen may belong to any NBD server of this host.
        if (!IsOwn && Access.CallerOf(http)?.Role != Role.Admin)
        {
            throw new Refusal(RefusalCode.Denied,
                $"only an admin can read a backup from {Path}, because the node has not chosen that socket. Run the backup as root.");
        }
        Tunnel.RequireRequest(http);
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        // QEMU 7.2 hangs for good if its server is stopped while a client negotiates, and a client whose host has died never goes on.
        await using var closing = Closed.Register(socket.Dispose);
        await using var server = await ConnectAsync(socket);
        await Tunnel.ServeAsync(http, server, Closed);
    }

    /// <summary>No byte of the client may reach another kind of server, such as libvirt or a QMP monitor.</summary>
    async Task<NetworkStream> ConnectAsync(Socket socket)
    {
        using var limit = new CancellationTokenSource(GreetingTimeout);
        var first = new byte[Greeting.Length];
        try
        {
            await socket.ConnectAsync(new UnixDomainSocketEndPoint(Path), limit.Token);
            await socket.ReceiveAsync(first, SocketFlags.Peek, limit.Token);
            if (!Greeting.SequenceEqual(first))
            {
                throw Refusal.Conflict($"{Path} on the guest's host is not the socket of an NBD server. Check --socket.");
            }
            return new NetworkStream(socket);
        }
        catch (Exception failed) when (
            failed is SocketException or IOException or ObjectDisposedException or OperationCanceledException or ArgumentException)
        {
            throw Refusal.Unavailable($"no NBD server answers at {Path} on the guest's host. Check that the guest runs, and try again.");
        }
    }
}

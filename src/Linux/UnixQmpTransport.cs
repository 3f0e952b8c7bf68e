using System.Net.Sockets;
using OvirtSpm.Linux.Processes;
using OvirtSpm.Monitor.Qmp;

namespace OvirtSpm.Linux;

/// <summary>Connects to a QEMU monitor's Unix socket.</summary>
sealed class UnixQmpTransport(string path) : IQmpTransport
{
    public string Name => path;

    public async ValueTask<Stream> ConnectAsync(CancellationToken stop)
    {
        if (GuestSocket.IsMonitor(path))
        {
            GuestSocket.TryReserve(path);
        }
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await socket.ConnectAsync(new UnixDomainSocketEndPoint(path), stop);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch (Exception failed) when (failed is SocketException or ArgumentException)
        {
            socket.Dispose();
            var why = failed is SocketException { SocketErrorCode: SocketError.AddressNotAvailable } ? "the socket does not exist"
                : failed.Message;
            throw new IOException($"cannot connect to QEMU on {path}: {why}. "
                + $"Check that it is running with -qmp unix:{path},server=on,wait=off, and that no other client is connected.", failed);
        }
    }
}

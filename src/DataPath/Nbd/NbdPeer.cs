using System.Buffers.Binary;
using System.Net.Sockets;

namespace OvirtSpm.DataPath.Nbd;

/// <summary>Identifies the peer of a Unix socket.</summary>
static class NbdPeer
{
    const int SocketLevel = 1, PeerCredentials = 17;

    /// <returns>The peer's process id; 0 if it is outside this PID namespace or cannot be determined.</returns>
    public static int ProcessOf(Socket socket)
    {
        // struct ucred: pid, uid, gid.
        Span<byte> credentials = stackalloc byte[12];
        try
        {
            return socket.GetRawSocketOption(SocketLevel, PeerCredentials, credentials) >= sizeof(int) ? BinaryPrimitives.ReadInt32LittleEndian(credentials) : 0;
        }
        catch (SocketException)
        {
            return 0;
        }
    }
}

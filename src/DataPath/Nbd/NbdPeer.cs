using System.Buffers.Binary;
using System.Net.Sockets;

namespace OvirtSpm.DataPath.Nbd;

/// <summary>Who is at the other end of a Unix socket.</summary>
static class NbdPeer
{
    const int SocketLevel = 1, PeerCredentials = 17;

    /// <returns>The process that connected; 0 when it is outside of this process' container, or gone.</returns>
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

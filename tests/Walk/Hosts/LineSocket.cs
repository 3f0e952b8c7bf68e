using System.Net.Sockets;
using System.Text;

namespace OvirtSpm.Walk.Hosts;

/// <summary>A connection to QEMU's QMP or qtest socket.</summary>
sealed class LineSocket : IDisposable
{
    readonly StreamReader reader;

    public LineSocket(string path)
    {
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            socket.Connect(new UnixDomainSocketEndPoint(path));
        }
        catch (SocketException failed)
        {
            socket.Dispose();
            throw new Retry($"{path}: {failed.Message}");
        }
        reader = new StreamReader(new NetworkStream(socket, ownsSocket: true), bufferSize: 1 << 16);
    }

    /// <summary>Sends a line, and skips events until the reply arrives.</summary>
    public string Request(string line, params string[] replyPrefixes)
    {
        try
        {
            reader.BaseStream.Write(Encoding.ASCII.GetBytes($"{line}\n"));
            while (true)
            {
                var reply = reader.ReadLine() ?? throw new EndOfStreamException();
                if (replyPrefixes.Any(prefix => reply.StartsWith(prefix, StringComparison.Ordinal)))
                {
                    return reply;
                }
            }
        }
        catch (IOException)
        {
            throw new Retry("QEMU has exited");
        }
    }

    public void Dispose() => reader.Dispose();
}

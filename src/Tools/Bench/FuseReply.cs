using System.Runtime.InteropServices;
using OvirtSpm.Linux;

namespace OvirtSpm.Tools.Bench;

/// <summary>Answers one request of the kernel.</summary>
readonly struct FuseReply(SafeHandle connection, long request)
{
    public const int HeaderBytes = 16;

    public void Send(ReadOnlySpan<int> words) => SendMessage([.. new byte[HeaderBytes], .. MemoryMarshal.AsBytes(words)]);

    public void Fail(int errno) => SendMessage(new byte[HeaderBytes], errno);

    /// <param name="message">Begins with room for the header.</param>
    public unsafe void SendMessage(Span<byte> message, int errno = 0)
    {
        MemoryMarshal.Write(message, message.Length);
        MemoryMarshal.Write(message[4..], -errno);
        MemoryMarshal.Write(message[8..], request);
        fixed (byte* start = message)
        {
            // This fails only if the kernel has given up the request.
            Libc.write((int)connection.DangerousGetHandle(), start, (nuint)message.Length);
        }
    }
}

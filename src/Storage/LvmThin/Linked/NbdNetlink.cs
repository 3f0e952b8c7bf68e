using System.Runtime.InteropServices;
using System.Text;
using OvirtSpm.Linux;

namespace OvirtSpm.Storage.LvmThin.Linked;

/// <summary>Generic netlink messages for configuring the kernel's NBD client.</summary>
/// <remarks><code>
/// message     0 u32 length   4 u16 type (the family)   6 u16 flags   8 u32 number   12 u32 port   16 u8 command   17 u8 version   20 attributes
/// attribute   0 u16 length, these four bytes included   2 u16 type   4 value, zeros up to a multiple of 4
/// last answer 0 u32 length   4 u16 2   ...   16 i32 0, or an error number below 0
/// </code>The machine's own byte order. Source: linux/netlink.h, linux/genetlink.h, linux/nbd-netlink.h.</remarks>
static unsafe class NbdNetlink
{
    public const byte Connect = 1, Disconnect = 2, Reconfigure = 3;
    public const ushort Index = 1, SizeBytes = 2, BlockSizeBytes = 3, Timeout = 4, ServerFlags = 5, Sockets = 7, DeadConnectionTimeout = 8, Backend = 10;

    const int AF_NETLINK = 16, SOCK_RAW = 3, SOCK_CLOEXEC = 0x80000, NETLINK_GENERIC = 16, HeaderBytes = 20, CommandAt = 16, ErrorAt = 16;
    const ushort Error = 2, Controller = 16, NLM_F_REQUEST = 1, NLM_F_ACK = 4, FamilyId = 1, FamilyName = 2, SocketItem = 1, SocketDescriptor = 1;
    const byte GetFamily = 3, Version = 1;

    /// <returns>Null if the kernel has no NBD client or its module is not loaded.</returns>
    public static ushort? FindFamily() =>
        Ask(Controller, GetFamily, Text(FamilyName, "nbd"), FamilyId) is (0, { Length: >= 2 } id) ? MemoryMarshal.Read<ushort>(id) : null;

    /// <param name="wanted">The reply attribute to return; 0 for none.</param>
    public static (int Errno, byte[]? Value) Ask(ushort family, byte command, byte[] attributes, ushort wanted = 0)
    {
        var message = new byte[HeaderBytes + attributes.Length];
        MemoryMarshal.Write(message.AsSpan(), message.Length);
        MemoryMarshal.Write(message.AsSpan(4), family);
        MemoryMarshal.Write(message.AsSpan(6), (ushort)(NLM_F_REQUEST | NLM_F_ACK));
        (message[CommandAt], message[CommandAt + 1]) = (command, Version);
        attributes.CopyTo(message, HeaderBytes);
        var socket = Libc.socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_GENERIC);
        if (socket < 0)
        {
            return (Marshal.GetLastPInvokeError(), null);
        }
        try
        {
            fixed (byte* start = message)
            {
                // The kernel handles the request during the write, so the reply is ready immediately.
                return Libc.write(socket, start, (nuint)message.Length) < 0 ? (Marshal.GetLastPInvokeError(), null) : Read(socket, wanted);
            }
        }
        finally
        {
            _ = Libc.close(socket);
        }
    }

    public static byte[] Number(ushort type, uint value)
    {
        var bytes = new byte[4];
        MemoryMarshal.Write(bytes.AsSpan(), value);
        return Attribute(type, bytes);
    }

    public static byte[] Number(ushort type, ulong value)
    {
        var bytes = new byte[8];
        MemoryMarshal.Write(bytes.AsSpan(), value);
        return Attribute(type, bytes);
    }

    public static byte[] Text(ushort type, string value) => Attribute(type, Encoding.UTF8.GetBytes(value + '\0'));

    /// <summary>The attribute that passes a connected socket to the kernel, which keeps its own reference.</summary>
    public static byte[] Connection(int descriptor) => Attribute(Sockets, Attribute(SocketItem, Number(SocketDescriptor, (uint)descriptor)));

    static byte[] Attribute(ushort type, byte[] value)
    {
        var bytes = new byte[(4 + value.Length + 3) / 4 * 4];
        MemoryMarshal.Write(bytes.AsSpan(), (ushort)(4 + value.Length));
        MemoryMarshal.Write(bytes.AsSpan(2), type);
        value.CopyTo(bytes, 4);
        return bytes;
    }

    static (int Errno, byte[]? Value) Read(int socket, ushort wanted)
    {
        byte[]? value = null;
        var room = new byte[16 << 10];
        while (true)
        {
            int length;
            fixed (byte* start = room)
            {
                length = (int)Libc.read(socket, start, (nuint)room.Length);
            }
            if (length < 0)
            {
                if (Marshal.GetLastPInvokeError() is var errno and not Errno.EINTR)
                {
                    return (errno, null);
                }
                continue;
            }
            for (var rest = room.AsSpan(0, length); rest.Length >= HeaderBytes;)
            {
                var message = rest[..Math.Min(rest.Length, MemoryMarshal.Read<int>(rest))];
                if (MemoryMarshal.Read<ushort>(message[4..]) == Error)
                {
                    return (-MemoryMarshal.Read<int>(message[ErrorAt..]), value);
                }
                value ??= Find(message[HeaderBytes..], wanted);
                rest = rest[Math.Min(rest.Length, (message.Length + 3) / 4 * 4)..];
            }
        }
    }

    static byte[]? Find(ReadOnlySpan<byte> attributes, ushort wanted)
    {
        while (attributes.Length >= 4)
        {
            var length = Math.Clamp(MemoryMarshal.Read<ushort>(attributes), 4, attributes.Length);
            if (MemoryMarshal.Read<ushort>(attributes[2..]) == wanted)
            {
                return attributes[4..length].ToArray();
            }
            attributes = attributes[Math.Min(attributes.Length, (length + 3) / 4 * 4)..];
        }
        return null;
    }
}

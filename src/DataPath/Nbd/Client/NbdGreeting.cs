using System.Buffers.Binary;
using System.Text;

namespace OvirtSpm.DataPath.Nbd.Client;

/// <param name="HasMap">The server supports block status for the requested meta context.</param>
/// <param name="BlockBytes">The required request alignment.</param>
/// <param name="LargestBytes">The maximum request length.</param>
readonly record struct NbdTerms(long SizeBytes, bool HasMap, int BlockBytes, int LargestBytes);

/// <summary>The client side of the NBD handshake: the fixed newstyle greeting, then NBD_OPT_GO.</summary>
/// <remarks>
/// Big-endian. Source: the NBD project's doc/proto.md.
/// <code>
/// greeting  0 "NBDMAGIC"  8 "IHAVEOPT"  16 u16 handshake flags (1 fixed newstyle, 2 no zeroes)    client answers u32 flags
/// option    0 "IHAVEOPT"  8 u32 option  12 u32 length  16 data
/// reply     0 u64 0x0003E889045565A9  8 u32 option  12 u32 type  16 u32 length  20 data
/// info 0    0 u16 0  2 u64 export size  10 u16 transmission flags
/// info 3    0 u16 3  2 u32 smallest request  6 u32 preferred one  10 u32 largest
/// context   0 u32 length of the export's name, the name, u32 1, u32 length, "base:allocation"
/// </code>
/// </remarks>
static class NbdGreeting
{
    const ulong NbdMagic = 0x4E42444D41474943, OptionMagic = 0x49484156454F5054, ReplyMagic = 0x0003E889045565A9;
    const uint Go = 7, StructuredReply = 8, SetMetaContext = 10;
    const uint Acknowledge = 1, Info = 3, MetaContext = 4, ErrorBit = 0x8000_0000;
    const ushort Export = 0, BlockSize = 3;
    const int LargestBlock = 64 * 1024;

    /// <summary>The request size that the protocol lets a client assume if the server advertises no limit.</summary>
    const uint DefaultMaxBytes = 32 << 20;

    const int LongestReply = 64 * 1024, MostReplies = 64;

    /// <param name="withMap">Also request block status and the block size constraints. The server need not support either.</param>
    /// <exception cref="IOException">The server is not NBD, too old, or refuses the export.</exception>
    public static async Task<NbdTerms> NegotiateAsync(Stream stream, string export, bool withMap, CancellationToken stop, string? context = null)
    {
        var greeting = new byte[18];
        await stream.ReadExactlyAsync(greeting, stop);
        if (BinaryPrimitives.ReadUInt64BigEndian(greeting) != NbdMagic || BinaryPrimitives.ReadUInt64BigEndian(greeting.AsSpan(8)) != OptionMagic)
        {
            throw new IOException("the server on the socket does not speak NBD");
        }
        await stream.WriteAsync(Number((uint)(BinaryPrimitives.ReadUInt16BigEndian(greeting.AsSpan(16)) & 3)), stop);

        var name = Encoding.UTF8.GetBytes(export);
        var asked = Encoding.UTF8.GetBytes(context ?? "base:allocation");
        var hasMap = withMap
            && (await AskAsync(stream, StructuredReply, [], stop))[^1].Type == Acknowledge
            && (await AskAsync(stream, SetMetaContext, [.. Number((uint)name.Length), .. name, .. Number(1), .. Number((uint)asked.Length), .. asked], stop)).Exists(reply => reply.Type == MetaContext);

        var replies = await AskAsync(stream, Go, [.. Number((uint)name.Length), .. name, .. withMap ? (ReadOnlySpan<byte>)[0, 1, 0, (byte)BlockSize] : [0, 0]], stop);
        var (last, why) = replies[^1];
        if (last != Acknowledge)
        {
            throw new IOException($"the NBD server refused export '{export}': error {last & ~ErrorBit} {Encoding.UTF8.GetString(why)}");
        }
        var size = InfoOf(replies, Export) ?? throw new IOException($"the NBD server opened '{export}' without reporting its size");
        if (BinaryPrimitives.ReadInt64BigEndian(size.AsSpan(2)) < 0)
        {
            throw new IOException($"the NBD server reports a size of 8 EiB or more for '{export}'");
        }
        var block = InfoOf(replies, BlockSize) is { } sizes ? BinaryPrimitives.ReadUInt32BigEndian(sizes.AsSpan(2)) : 1;
        var largest = InfoOf(replies, BlockSize) is { Length: >= 14 } limits
            ? Math.Min(BinaryPrimitives.ReadUInt32BigEndian(limits.AsSpan(10)), DefaultMaxBytes) : DefaultMaxBytes;
        return block is > 0 and <= LargestBlock
            ? new NbdTerms(
                BinaryPrimitives.ReadInt64BigEndian(size.AsSpan(2)), hasMap, (int)block, (int)Math.Max(block, largest / block * block))
            : throw new IOException($"the NBD server requires requests of at least {block} bytes");
    }

    static byte[]? InfoOf(List<(uint Type, byte[] Data)> replies, ushort kind) =>
        replies.Find(reply => reply.Type == Info && reply.Data.Length >= 12 && BinaryPrimitives.ReadUInt16BigEndian(reply.Data) == kind).Data;

    /// <returns>All replies; the last one acknowledges or refuses.</returns>
    static async Task<List<(uint Type, byte[] Data)>> AskAsync(Stream stream, uint option, byte[] data, CancellationToken stop)
    {
        var message = new byte[16 + data.Length];
        BinaryPrimitives.WriteUInt64BigEndian(message, OptionMagic);
        BinaryPrimitives.WriteUInt32BigEndian(message.AsSpan(8), option);
        BinaryPrimitives.WriteInt32BigEndian(message.AsSpan(12), data.Length);
        data.CopyTo(message, 16);
        await stream.WriteAsync(message, stop);

        var replies = new List<(uint Type, byte[] Data)>();
        while (replies is not [.., (Acknowledge or >= ErrorBit, _)])
        {
            var reply = await ReadReplyAsync(stream, stop);
            replies.Add(reply.Type is Acknowledge or Info or MetaContext or >= ErrorBit && replies.Count < MostReplies
                ? reply : throw new IOException($"the NBD server sent unknown reply type {reply.Type}"));
        }
        return replies;
    }

    static byte[] Number(uint value)
    {
        var bytes = new byte[4];
        BinaryPrimitives.WriteUInt32BigEndian(bytes, value);
        return bytes;
    }

    static async Task<(uint Type, byte[] Data)> ReadReplyAsync(Stream stream, CancellationToken stop)
    {
        var header = new byte[20];
        await stream.ReadExactlyAsync(header, stop);
        var length = BinaryPrimitives.ReadUInt32BigEndian(header.AsSpan(16));
        if (BinaryPrimitives.ReadUInt64BigEndian(header) != ReplyMagic || length > LongestReply)
        {
            throw new IOException("the NBD server sent a malformed option reply");
        }
        var data = new byte[length];
        await stream.ReadExactlyAsync(data, stop);
        return (BinaryPrimitives.ReadUInt32BigEndian(header.AsSpan(12)), data);
    }
}

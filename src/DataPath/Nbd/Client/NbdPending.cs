using System.Buffers.Binary;
using OvirtSpm.Formats.Foreign;

namespace OvirtSpm.DataPath.Nbd.Client;

/// <summary>A request whose answer may come in several chunks.</summary>
/// <remarks>
/// Big-endian. Source: the NBD project's doc/proto.md, "Structured reply chunk message".
/// <code>
/// chunk         0 u32 0x668E33EF   4 u16 flags (1 the last one)   6 u16 type   8 u64 cookie   16 u32 length   20 payload
/// data       1  0 u64 offset   8 data
/// hole       2  0 u64 offset   8 u32 length
/// status     5  0 u32 context   4 u32 length   8 u32 state   and so on
/// error 0x8001  0 u32 error   4 u16 length   6 text
/// </code>
/// </remarks>
/// <param name="offset">The export offset at which the request starts.</param>
sealed class NbdPending(long offset, Memory<byte> target)
{
    public const uint Magic = 0x668E33EF;

    const ushort Last = 1, Data = 1, Hole = 2, Status = 5, ErrorBit = 0x8000;

    /// <summary>QEMU sends at most 1 MiB of block status descriptors.</summary>
    const int LongestPayload = 2 << 20;

    /// <summary>The limit for one reply, across all its chunks.</summary>
    const int MostExtents = 1 << 20;

    readonly List<NbdExtent> extents = [];
    uint error;

    /// <summary>Counting bytes is not enough: overlapping chunks would leave the buffer's previous content in the gap.</summary>
    Coverage? received;

    public Memory<byte> Target => target;

    public IReadOnlyList<NbdExtent> Extents => extents;

    public TaskCompletionSource<uint> Answer { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <returns>True if this was the last chunk, which completes the request.</returns>
    public async Task<bool> ReadChunkAsync(Stream stream, ushort flags, ushort type, uint length, CancellationToken stop)
    {
        if (type == Data && length >= 8)
        {
            var start = new byte[8];
            await stream.ReadExactlyAsync(start, stop);
            await stream.ReadExactlyAsync(Part(BinaryPrimitives.ReadInt64BigEndian(start), length - 8), stop);
        }
        else
        {
            var payload = new byte[length <= LongestPayload ? length : throw Malformed(type, length)];
            await stream.ReadExactlyAsync(payload, stop);
            Take(type, payload);
        }
        if ((flags & Last) == 0)
        {
            return false;
        }
        if (error == 0 && (received?.CoveredBytes ?? 0) is var receivedBytes && receivedBytes < target.Length)
        {
            throw new IOException($"the NBD server sent {receivedBytes} of {target.Length} bytes at {offset}");
        }
        Answer.TrySetResult(error);
        return true;
    }

    void Take(ushort type, ReadOnlySpan<byte> payload)
    {
        switch (type)
        {
            case 0 when payload.IsEmpty:
                break;
            case Hole when payload.Length == 12:
                Part(BinaryPrimitives.ReadInt64BigEndian(payload), BinaryPrimitives.ReadUInt32BigEndian(payload[8..])).Span.Clear();
                break;
            case Status when payload.Length % 8 == 4 && extents.Count < MostExtents:
                for (var rest = payload[4..]; !rest.IsEmpty; rest = rest[8..])
                {
                    extents.Add(new NbdExtent(BinaryPrimitives.ReadUInt32BigEndian(rest), (NbdAllocation)BinaryPrimitives.ReadUInt32BigEndian(rest[4..])));
                }
                break;
            case >= ErrorBit when payload.Length >= 4 && BinaryPrimitives.ReadUInt32BigEndian(payload) is > 0 and var code:
                error = code;
                break;
            default:
                throw Malformed(type, (uint)payload.Length);
        }
    }

    /// <summary>Returns the part of the read buffer that a chunk covers, and rejects a chunk outside the requested range.</summary>
    Memory<byte> Part(long at, long length)
    {
        if (at < offset || length > target.Length || at - offset > target.Length - length)
        {
            throw new IOException($"the NBD server sent {length} bytes at {at} that were not requested");
        }
        (received ??= new(target.Length)).Add(at - offset, length);
        return target.Slice((int)(at - offset), (int)length);
    }

    static IOException Malformed(ushort type, uint length) => new(
        $"the NBD server sent a malformed chunk of type {type} with {length} bytes");
}

using System.Buffers.Binary;

namespace OvirtSpm.DataPath.Nbd;

/// <summary>Serializes replies onto the stream, so that they never interleave.</summary>
/// <remarks><code>
/// simple      0 u32 magic   4 u32 error   8 u64 cookie   16 data of a read
/// structured  0 u32 magic   4 u16 flags (1 = last)   6 u16 type   8 u64 cookie   16 u32 length   20 payload
///   data      0 u64 offset, data     status  0 u32 context, then u32 length, u32 state     error  0 u32 error, u16 length, text
/// </code>Big-endian. Source: NBD protocol, "Simple reply message", "Structured reply chunk message".</remarks>
internal sealed class NbdReplies(Stream stream, NbdSession session)
{
    // Small reads go out with their header in one call; large ones are not worth a copy.
    const int CopyMax = 32 << 10;

    readonly byte[] scratch = new byte[32 + CopyMax];

    // A queued reply continues on the thread that sent the previous one. A semaphore would wake another thread.
    readonly Lock guard = new();
    readonly Queue<TaskCompletionSource> waiting = [];
    bool isSending;

    public Task ErrorAsync(in NbdRequest request, NbdError error) =>
        SendAsync(new(request, session.StructuredReplies && request.Command is NbdCommand.Read or NbdCommand.BlockStatus ? NbdChunk.Error : null, error, default));

    public Task DoneAsync(in NbdRequest request) => SendAsync(new(request, null, NbdError.None, default));

    public Task DataAsync(in NbdRequest request, ReadOnlyMemory<byte> data) =>
        SendAsync(new(request, session.StructuredReplies ? NbdChunk.OffsetData : null, NbdError.None, data));

    public Task StatusAsync(in NbdRequest request, IReadOnlyList<NbdExtent> extents)
    {
        var payload = new byte[8 * extents.Count];
        for (var i = 0; i < extents.Count; i++)
        {
            BinaryPrimitives.WriteUInt32BigEndian(payload.AsSpan(8 * i), extents[i].LengthBytes);
            BinaryPrimitives.WriteUInt32BigEndian(payload.AsSpan(8 * i + 4), (uint)extents[i].State);
        }

        return SendAsync(new(request, NbdChunk.BlockStatus, NbdError.None, payload));
    }

    async Task SendAsync(Reply reply)
    {
        await TurnAsync();
        try
        {
            var length = reply.WriteHeader(scratch);
            if (reply.Data.Length <= CopyMax)
            {
                reply.Data.Span.CopyTo(scratch.AsSpan(length));
                await stream.WriteAsync(scratch.AsMemory(0, length + reply.Data.Length));
                return;
            }

            await stream.WriteAsync(scratch.AsMemory(0, length));
            await stream.WriteAsync(reply.Data);
        }
        finally
        {
            Next()?.SetResult();
        }
    }

    Task TurnAsync()
    {
        lock (guard)
        {
            if (!isSending)
            {
                isSending = true;
                return Task.CompletedTask;
            }

            var turn = new TaskCompletionSource();
            waiting.Enqueue(turn);
            return turn.Task;
        }
    }

    TaskCompletionSource? Next()
    {
        lock (guard)
        {
            isSending = waiting.TryDequeue(out var next);
            return next;
        }
    }

    /// <param name="Chunk">Null for a simple reply.</param>
    readonly record struct Reply(NbdRequest Request, NbdChunk? Chunk, NbdError Error, ReadOnlyMemory<byte> Data)
    {
        /// <returns>The length of the header, which is everything before <see cref="Data"/>.</returns>
        public int WriteHeader(Span<byte> header)
        {
            BinaryPrimitives.WriteUInt64BigEndian(header[8..], Request.Cookie);
            if (Chunk is not { } type)
            {
                BinaryPrimitives.WriteUInt32BigEndian(header, NbdProtocol.SimpleReplyMagic);
                BinaryPrimitives.WriteUInt32BigEndian(header[4..], (uint)Error);
                return 16;
            }

            var length = WriteChunkFields(type, header[20..]);
            BinaryPrimitives.WriteUInt32BigEndian(header, NbdProtocol.ChunkMagic);
            // Every reply is a single chunk, so it always has the DONE flag.
            BinaryPrimitives.WriteUInt16BigEndian(header[4..], 1);
            BinaryPrimitives.WriteUInt16BigEndian(header[6..], (ushort)type);
            BinaryPrimitives.WriteUInt32BigEndian(header[16..], (uint)(length + Data.Length));
            return 20 + length;
        }

        int WriteChunkFields(NbdChunk type, Span<byte> payload)
        {
            switch (type)
            {
                case NbdChunk.OffsetData:
                    BinaryPrimitives.WriteUInt64BigEndian(payload, Request.Offset);
                    return 8;
                case NbdChunk.BlockStatus:
                    BinaryPrimitives.WriteUInt32BigEndian(payload, NbdProtocol.BaseAllocationId);
                    return 4;
                default:
                    BinaryPrimitives.WriteUInt32BigEndian(payload, (uint)Error);
                    BinaryPrimitives.WriteUInt16BigEndian(payload[4..], 0);
                    return 6;
            }
        }
    }
}

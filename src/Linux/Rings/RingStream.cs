using System.Net.Sockets;
using System.Runtime.InteropServices;
using static OvirtSpm.Linux.Rings.RingAbi;

namespace OvirtSpm.Linux.Rings;

/// <summary>A socket stream with its own <see cref="Ring"/>. After a read, the caller continues on that ring's thread.</summary>
/// <remarks>One reader and one writer at a time, from any thread. Small writes are gathered, and sent before the thread waits again.</remarks>
sealed class RingStream : SequentialStream
{
    public const int BufferBytes = 72 << 10;

    /// <summary>From this size on, a separate system call is cheaper than copying through the buffer.</summary>
    public const int LargeBytes = 33 << 10;

    readonly Ring ring;
    readonly int descriptor;
    readonly RingReceiver receiver;
    readonly byte[] outgoing = new byte[BufferBytes];
    int gatheredBytes, sentBytes, disposed;

    /// <summary>The send of the gathered bytes. A failed task is kept, so that every later write fails.</summary>
    Task sending = Task.CompletedTask;

    /// <inheritdoc cref="RingQueues(bool)"/>
    public unsafe RingStream(Socket socket, bool plain = false)
    {
        // Keep a duplicate until the ring exits: the socket's own descriptor could be reused for another guest while a reply is pending.
        descriptor = Libc.fcntl((int)socket.SafeHandle.DangerousGetHandle(), F_DUPFD_CLOEXEC, null);
        if (descriptor < 0)
        {
            throw Failure(Marshal.GetLastPInvokeError());
        }
        try
        {
            ring = Ring.Start(() => Libc.close(descriptor), plain);
        }
        catch (IOException)
        {
            Libc.close(descriptor);
            throw;
        }
        receiver = new RingReceiver(ring, descriptor);
    }

    public override bool CanWrite => true;

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        Ring.Current == ring ? receiver.ReadAsync(buffer, cancellationToken) : ReadOnRingAsync(buffer, cancellationToken);

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        Ring.Current == ring && TryGather(buffer.Span) ? default : WriteOnRingAsync(buffer, cancellationToken);

    public override async Task FlushAsync(CancellationToken cancellationToken)
    {
        await ring.YieldAsync();
        await sending.WaitAsync(cancellationToken);
    }

    public override void Flush() => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (Interlocked.Exchange(ref disposed, 1) == 0)
        {
            // Abort pending socket operations and disconnect the client at once, because a hung device can keep the ring alive for long.
            Libc.shutdown(descriptor, SHUT_RDWR);
            ring.Close();
        }
        base.Dispose(disposing);
    }

    public static IOException Failure(int errno) => new($"the connection failed: {Errno.Text(errno)}", errno);

    async ValueTask<int> ReadOnRingAsync(Memory<byte> buffer, CancellationToken cancel)
    {
        await ring.YieldAsync();
        return await receiver.ReadAsync(buffer, cancel);
    }

    async ValueTask WriteOnRingAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancel)
    {
        await ring.YieldAsync();
        if (!sending.IsCompletedSuccessfully)
        {
            await sending.WaitAsync(cancel);
            await ring.YieldAsync();
        }
        ring.Submit();
        while (!(bytes = bytes[Send(bytes.Span)..]).IsEmpty)
        {
            await RoomAsync().WaitAsync(cancel);
        }
    }

    bool TryGather(ReadOnlySpan<byte> bytes)
    {
        if (sending.IsFaulted || bytes.Length >= LargeBytes || !bytes.TryCopyTo(outgoing.AsSpan(gatheredBytes)))
        {
            return false;
        }
        gatheredBytes += bytes.Length;
        // With no device I/O in flight, there is no further reply to batch with, so send at once.
        if (sending.IsCompleted && (ring.AwaitsDevice || !TrySendGathered()))
        {
            sending = SendGatheredAsync();
        }
        return true;
    }

    async Task SendGatheredAsync()
    {
        await ring.YieldAsync();
        while (!TrySendGathered())
        {
            await RoomAsync();
        }
    }

    bool TrySendGathered()
    {
        sentBytes += Send(outgoing.AsSpan(sentBytes..gatheredBytes));
        if (sentBytes < gatheredBytes)
        {
            return false;
        }
        sentBytes = gatheredBytes = 0;
        return true;
    }

    /// <returns>The number of bytes that the socket accepted without blocking.</returns>
    unsafe int Send(ReadOnlySpan<byte> bytes)
    {
        fixed (byte* start = bytes)
        {
            var count = (int)Libc.send(descriptor, start, (nuint)bytes.Length, Libc.MSG_DONTWAIT | MSG_NOSIGNAL);
            if (count < 0 && Marshal.GetLastPInvokeError() is var errno and not (Errno.EAGAIN or Errno.EINTR))
            {
                // The writer may already have seen success. Disconnect, so that no reply follows the gap and the client stops waiting.
                Libc.shutdown(descriptor, SHUT_RDWR);
                throw Failure(errno);
            }
            return Math.Max(count, 0);
        }
    }

    Task RoomAsync()
    {
        var room = new Room();
        ring.Call(new() { Code = IORING_OP_POLL_ADD, Descriptor = descriptor, Flags = POLLOUT }, room);
        return room.Task;
    }

    sealed class Room : TaskCompletionSource, IRingCall
    {
        public void Returned(int result) => SetResult();
    }
}

using System.Net.Sockets;
using System.Runtime.InteropServices;
using static OvirtSpm.Linux.Rings.RingAbi;

namespace OvirtSpm.Linux.Rings;

/// <summary>A connection with a <see cref="Ring"/> of its own. Whoever reads it goes on, on that ring's thread.</summary>
/// <remarks>One reader and one writer at a time, from any thread. Small writes are gathered, and sent before the thread waits again.</remarks>
sealed class RingStream : Stream
{
    public const int BufferBytes = 72 << 10;

    /// <summary>From here on a copy costs more than a call of its own.</summary>
    public const int LargeBytes = 33 << 10;

    readonly Ring ring;
    readonly int descriptor;
    readonly RingReceiver receiver;
    readonly byte[] outgoing = new byte[BufferBytes];
    int gatheredBytes, sentBytes, disposed;

    /// <summary>Of what was gathered. Once it has failed it stays, and every later write fails.</summary>
    Task sending = Task.CompletedTask;

    /// <inheritdoc cref="RingQueues(bool)"/>
    public unsafe RingStream(Socket socket, bool plain = false)
    {
        // A number of its own until the ring has ended: the socket's may be another guest's while an answer is still on its way.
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

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        Ring.Current == ring ? receiver.ReadAsync(buffer, cancellationToken) : ReadInTurnAsync(buffer, cancellationToken);

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        Ring.Current == ring && TryGather(buffer.Span) ? default : WriteInTurnAsync(buffer, cancellationToken);

    public override async Task FlushAsync(CancellationToken cancellationToken)
    {
        await ring.TurnAsync();
        await sending.WaitAsync(cancellationToken);
    }

    public override void Flush() => throw new NotSupportedException();

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (Interlocked.Exchange(ref disposed, 1) == 0)
        {
            // Ends what waits for the client, and tells the client at once: the ring may stay for long with a device that hangs.
            Libc.shutdown(descriptor, SHUT_RDWR);
            ring.Close();
        }
        base.Dispose(disposing);
    }

    public static IOException Failure(int errno) => new($"the connection failed: {Errno.Text(errno)}", errno);

    async ValueTask<int> ReadInTurnAsync(Memory<byte> buffer, CancellationToken cancel)
    {
        await ring.TurnAsync();
        return await receiver.ReadAsync(buffer, cancel);
    }

    async ValueTask WriteInTurnAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancel)
    {
        await ring.TurnAsync();
        if (!sending.IsCompletedSuccessfully)
        {
            await sending.WaitAsync(cancel);
            await ring.TurnAsync();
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
        // With nothing in the device no other answer will join this one.
        if (sending.IsCompleted && (ring.AwaitsDevice || !TrySendGathered()))
        {
            sending = SendGatheredAsync();
        }
        return true;
    }

    async Task SendGatheredAsync()
    {
        await ring.TurnAsync();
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

    /// <returns>As much as the socket has room for.</returns>
    unsafe int Send(ReadOnlySpan<byte> bytes)
    {
        fixed (byte* start = bytes)
        {
            var count = (int)Libc.send(descriptor, start, (nuint)bytes.Length, Libc.MSG_DONTWAIT | MSG_NOSIGNAL);
            if (count < 0 && Marshal.GetLastPInvokeError() is var errno and not (Errno.EAGAIN or Errno.EINTR))
            {
                // Whoever wrote these bytes may have gone on. No answer must follow the gap, and the client must not wait for them.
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

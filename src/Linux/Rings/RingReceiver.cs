using System.Buffers;
using System.Runtime.CompilerServices;
using System.Threading.Tasks.Sources;

namespace OvirtSpm.Linux.Rings;

/// <summary>
/// The receiving half of a <see cref="RingStream"/>. Small reads are buffered; large ones go directly to the caller's memory. Ring thread
/// only.
/// </summary>
sealed class RingReceiver(Ring ring, int descriptor) : IValueTaskSource<int>, IRingCall
{
    readonly byte[] incoming = GC.AllocateUninitializedArray<byte>(RingStream.BufferBytes, pinned: true);
    ManualResetValueTaskSourceCore<int> read;
    Memory<byte> unread, wanted;
    MemoryHandle pinned;
    long ticket;
    int result;

    /// <summary>The last receive was short, so the socket is probably empty.</summary>
    bool isEmptied;

    /// <summary>The cancellation registration, kept for as long as successive reads pass the same token.</summary>
    CancellationTokenRegistration watch;
    CancellationToken watched;

    bool IsLarge => wanted.Length >= RingStream.LargeBytes;

    int AskedBytes => IsLarge ? wanted.Length : incoming.Length;

    Action Deliver => field ??= Received;

    public unsafe ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancel)
    {
        cancel.ThrowIfCancellationRequested();
        wanted = buffer;
        if (!unread.IsEmpty)
        {
            return new(Take());
        }
        if (cancel != watched)
        {
            watch.Unregister();
            (watched, watch) = (cancel, cancel.UnsafeRegister(_ => ring.TryPost(Cancel), null));
        }
        pinned = IsLarge ? buffer.Pin() : new(Unsafe.AsPointer(ref incoming[0]));
        read.Reset();
        ticket = ring.Call(
            new()
            {
                Code = RingAbi.IORING_OP_RECV, Descriptor = descriptor, Address = (long)pinned.Pointer, LengthBytes = AskedBytes,
                // Skip the receive attempt on a socket that is probably empty; it would delay the submission of device I/O.
                Hints = isEmptied && ring.IsModern ? RingAbi.IORING_RECVSEND_POLL_FIRST : default,
            },
            this);
        return new(this, read.Version);
    }

    int IValueTaskSource<int>.GetResult(short token) => read.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<int>.GetStatus(short token) => read.GetStatus(token);

    void IValueTaskSource<int>.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        read.OnCompleted(continuation, state, token, flags);

    /// <summary>
    /// Defers delivery so that replies are sent first, and the client can prepare more requests while these are submitted.
    /// </summary>
    void IRingCall.Returned(int returned)
    {
        (result, isEmptied) = (returned, returned < AskedBytes);
        ring.Defer(Deliver);
    }

    void Cancel()
    {
        if (watched.IsCancellationRequested)
        {
            ring.Cancel(ticket);
        }
    }

    void Received()
    {
        pinned.Dispose();
        if (result < 0)
        {
            read.SetException(watched.IsCancellationRequested ? new OperationCanceledException(watched) : RingStream.Failure(-result));
            return;
        }
        unread = IsLarge ? default : incoming.AsMemory(0, result);
        read.SetResult(IsLarge ? result : Take());
    }

    int Take()
    {
        var count = Math.Min(wanted.Length, unread.Length);
        unread[..count].CopyTo(wanted);
        unread = unread[count..];
        return count;
    }
}

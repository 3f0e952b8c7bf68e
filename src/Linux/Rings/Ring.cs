using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using static OvirtSpm.Linux.Rings.RingAbi;

namespace OvirtSpm.Linux.Rings;

/// <summary>A thread with an io_uring of its own. Whoever waits for a call of it goes on there, so a request wakes no other thread.</summary>
/// <remarks>
/// It is no synchronization context, on purpose. A held write begins a question to the SPM that other connections share; that
/// must not depend on a thread that ends with one of them. What was continued elsewhere comes back by <see cref="TurnAsync"/>.
/// </remarks>
sealed class Ring
{
    const long Ignored = 0, Woken = 1;

    [ThreadStatic]
    static Ring? current;

    readonly RingQueues queues;
    readonly int alarm;
    readonly Dictionary<long, IRingCall> calls = [];
    readonly Lock guard = new();
    readonly Queue<Action> turns = [];
    Action? deferred;
    long lastTicket = Woken;
    int deviceRequests;
    bool isClosed, sleeps, hasEnded;

    Ring(bool plain)
    {
        queues = new RingQueues(plain);
        alarm = Libc.eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
        if (alarm < 0)
        {
            var errno = Marshal.GetLastPInvokeError();
            queues.Dispose();
            throw new IOException($"cannot create an eventfd for io_uring: {Errno.Text(errno)}");
        }
    }

    /// <summary>That of this thread, if it has one.</summary>
    public static Ring? Current => current;

    /// <summary>On the ring's thread: requests are in a device, or wait for a place there.</summary>
    public bool AwaitsDevice => deviceRequests > 0;

    /// <inheritdoc cref="RingQueues.IsModern"/>
    public bool IsModern => queues.IsModern;

    /// <returns>Null where rings can be had.</returns>
    public static string? WhyNot()
    {
        try
        {
            Start(() => { }).Close();
            return null;
        }
        catch (IOException refused)
        {
            return refused.Message;
        }
    }

    /// <param name="ended">Called when the ring is closed and the kernel has returned every call.</param>
    /// <inheritdoc cref="RingQueues(bool)"/>
    public static Ring Start(Action ended, bool plain = false)
    {
        var started = new TaskCompletionSource<Ring>();
        var thread = new Thread(() =>
        {
            try
            {
                started.SetResult(current = new Ring(plain));
            }
            catch (IOException refused)
            {
                started.SetException(refused);
                return;
            }
            current.Run();
            ended();
        }) { IsBackground = true, Name = "ring" };
        try
        {
            thread.UnsafeStart();
        }
        catch (OutOfMemoryException)
        {
            throw new IOException("this process has reached its thread limit");
        }
        return started.Task.GetAwaiter().GetResult();
    }

    /// <summary>On the ring's thread. Descriptor and memory must stay until the call has returned.</summary>
    /// <returns>Names the call for <see cref="Cancel"/>.</returns>
    public long Call(Submission call, IRingCall caller)
    {
        if (current != this)
        {
            throw new InvalidOperationException("An io_uring is used by a thread that does not own it.");
        }
        calls.Add(call.Ticket = ++lastTicket, caller);
        queues.Add(call);
        return call.Ticket;
    }

    /// <summary>On the ring's thread: asks the kernel to return a call early.</summary>
    public void Cancel(long ticket) => queues.Add(new() { Code = IORING_OP_ASYNC_CANCEL, Address = ticket, Ticket = Ignored });

    /// <summary>On the ring's thread, before it is busy for long: the device works meanwhile.</summary>
    public void Submit() => queues.Submit();

    /// <summary>On the ring's thread: it stays until <see cref="EndRequest"/>, also while the request only waits for a place in the device.</summary>
    public void BeginRequest() => deviceRequests++;

    public void EndRequest() => deviceRequests--;

    /// <summary>Goes on, on the ring's thread, behind the completions that are there.</summary>
    /// <exception cref="ObjectDisposedException">The ring has ended.</exception>
    public Turn TurnAsync() => new(this);

    /// <summary>On the ring's thread, for its one reader: goes on behind the completions that are there and the turns that they ask for.</summary>
    public void Defer(Action last) => deferred = last;

    /// <summary>From any thread. The ring ends when nothing is under way.</summary>
    public void Close() => TryPost(() => isClosed = true);

    /// <returns>False when the ring has ended.</returns>
    public unsafe bool TryPost(Action turn)
    {
        lock (guard)
        {
            if (hasEnded)
            {
                return false;
            }
            turns.Enqueue(turn);
            if (sleeps)
            {
                // Under the lock: the number of a descriptor that was closed may be a disk's.
                sleeps = false;
                var one = 1L;
                Libc.write(alarm, (byte*)&one, sizeof(long));
            }
            return true;
        }
    }

    void Run()
    {
        ResetAlarm();
        while (TakeTurns())
        {
            queues.Wait(AwaitsDevice);
            Volatile.Write(ref sleeps, false);
            while (queues.TryTake(out var completion))
            {
                if (calls.Remove(completion.Ticket, out var caller))
                {
                    caller.Returned(completion.Result);
                }
                else if (completion.Ticket == Woken)
                {
                    ResetAlarm();
                }
            }
        }
        queues.Dispose();
        Libc.close(alarm);
    }

    /// <returns>False when the ring has ended.</returns>
    bool TakeTurns()
    {
        while (true)
        {
            Action? turn;
            lock (guard)
            {
                if (!turns.TryDequeue(out turn))
                {
                    (turn, deferred) = (deferred, null);
                }
                if (turn is null)
                {
                    hasEnded = isClosed && calls.Count == 0 && deviceRequests == 0;
                    return sleeps = !hasEnded;
                }
            }
            turn();
        }
    }

    unsafe void ResetAlarm()
    {
        long rung;
        Libc.read(alarm, (byte*)&rung, sizeof(long));
        queues.Add(new() { Code = IORING_OP_POLL_ADD, Descriptor = alarm, Flags = POLLIN, Ticket = Woken });
    }

    public readonly struct Turn(Ring ring) : INotifyCompletion
    {
        public bool IsCompleted => false;

        public Turn GetAwaiter() => this;

        public void GetResult() => ObjectDisposedException.ThrowIf(current != ring, ring);

        public void OnCompleted(Action continuation)
        {
            if (!ring.TryPost(continuation))
            {
                _ = Task.Run(continuation);
            }
        }
    }
}

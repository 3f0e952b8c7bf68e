using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using static OvirtSpm.Linux.Rings.RingAbi;

namespace OvirtSpm.Linux.Rings;

/// <summary>A thread with its own io_uring. Continuations run on that thread, so a request wakes no other.</summary>
/// <remarks>
/// The ring is deliberately not a synchronization context. A held write starts an extend request that other connections share, and that
/// must not depend on a thread that exits with one connection. Code that continued elsewhere returns with <see cref="YieldAsync"/>.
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
    readonly Queue<Action> posted = [];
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

    /// <summary>The calling thread's ring, if it has one.</summary>
    public static Ring? Current => current;

    /// <summary>Whether device requests are in flight or waiting for admission. Ring thread only.</summary>
    public bool AwaitsDevice => deviceRequests > 0;

    /// <inheritdoc cref="RingQueues.IsModern"/>
    public bool IsModern => queues.IsModern;

    /// <returns>Why io_uring is unavailable, or null if it works.</returns>
    public static string? WhyUnavailable()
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

    /// <param name="ended">Called once the ring is closed and all its operations have completed.</param>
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

    /// <summary>Queues an operation. Its descriptor and memory must stay valid until it completes. Ring thread only.</summary>
    /// <returns>The ticket for <see cref="Cancel"/>.</returns>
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

    /// <summary>Requests cancellation of an operation. Ring thread only.</summary>
    public void Cancel(long ticket) => queues.Add(new() { Code = IORING_OP_ASYNC_CANCEL, Address = ticket, Ticket = Ignored });

    /// <summary>Submits the queued operations early, so that the device works while this thread is busy. Ring thread only.</summary>
    public void Submit() => queues.Submit();

    /// <summary>
    /// Keeps the ring running until <see cref="EndRequest"/>, even while the request waits for admission. Ring thread only.
    /// </summary>
    public void BeginRequest() => deviceRequests++;

    public void EndRequest() => deviceRequests--;

    /// <summary>Continues on the ring's thread, after the current batch of completions.</summary>
    /// <exception cref="ObjectDisposedException">The ring's thread has exited.</exception>
    public Turn YieldAsync() => new(this);

    /// <summary>
    /// Runs an action after the current completions and all posted actions. Only one can be pending, so this is reserved for the socket's
    /// reader. Ring thread only.
    /// </summary>
    public void Defer(Action last) => deferred = last;

    /// <summary>Lets the ring's thread exit once nothing is in flight. Thread-safe.</summary>
    public void Close() => TryPost(() => isClosed = true);

    /// <returns>False if the ring has shut down.</returns>
    public unsafe bool TryPost(Action action)
    {
        lock (guard)
        {
            if (hasEnded)
            {
                return false;
            }
            posted.Enqueue(action);
            if (sleeps)
            {
                // Write under the lock: once the eventfd is closed, its number may be reused for a disk.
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
        while (RunPosted())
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

    /// <returns>False if the ring has shut down.</returns>
    bool RunPosted()
    {
        while (true)
        {
            Action? action;
            lock (guard)
            {
                if (!posted.TryDequeue(out action))
                {
                    (action, deferred) = (deferred, null);
                }
                if (action is null)
                {
                    hasEnded = isClosed && calls.Count == 0 && deviceRequests == 0;
                    return sleeps = !hasEnded;
                }
            }
            action();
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

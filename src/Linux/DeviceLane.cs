using System.Buffers;
using System.Diagnostics;
using System.Runtime.InteropServices;
using OvirtSpm.Coordination;
using OvirtSpm.Linux.Rings;
using OvirtSpm.VolumeOps.Devices;

namespace OvirtSpm.Linux;

/// <summary>An I/O queue to a device, served by dedicated threads.</summary>
/// <remarks>
/// A thread that waits in the kernel for a failed path cannot be interrupted, but it blocks only this lane, not the other lanes, the thread
/// pool or timers. The queue is unbounded, so callers must limit it. Page-aligned memory from <see cref="AlignedBufferPool"/> is used in
/// place: it may be disposed of, but not modified, while the I/O is in flight. Other memory goes through a bounce buffer, so the caller may
/// reuse it once it stops waiting.
/// </remarks>
public sealed class DeviceLane : IDataDevice, IDisposable
{
    readonly DirectBlockDevice device;
    readonly DeviceHandle handle;
    readonly string name;
    readonly Lock guard = new();
    readonly Queue<DeviceRequest> queue = [];
    readonly LaneSemaphore pending = new();
    readonly List<TaskCompletionSource> drains = [];
    readonly int threads;
    readonly bool inline;
    readonly Action<DeviceRequest, Exception?> finishAndLeave;
    readonly CopyOffload offload;
    int outstandingWrites;
    long writingTicks;

    /// <summary>The number of live threads plus requests in io_urings. The device handle is released at zero.</summary>
    int running;
    bool closed;

    internal DeviceLane(DirectBlockDevice device, DeviceHandle handle, string name, int threads, bool inline)
    {
        this.device = device;
        this.handle = handle;
        this.name = name;
        this.threads = threads;
        this.inline = inline;
        running = threads;
        offload = new CopyOffload(handle);
        finishAndLeave = FinishAndLeave;
        // R7: keep the open file description, and its lock, until this lane's last I/O completes, even if the device is disposed of.
        var held = false;
        handle.DangerousAddRef(ref held);
        for (var i = 0; i < threads; i++)
        {
            new Thread(Work) { IsBackground = true, Name = $"{name} {i}" }.Start();
        }
    }

    public string Name => device.Path;

    public string? Number => device.Geometry.Number;

    public int SectorSize => device.SectorSize;

    public long SizeBytes => device.SizeBytes;

    public bool ZeroIsFast => device.Geometry.ZeroIsFast;

    public bool ForcesWrites => device.Geometry.ForcesWrites;

    public long DiscardStepBytes => device.Geometry.DiscardStepBytes;

    /// <summary>Writes accepted by this lane that have not returned from the kernel.</summary>
    public int OutstandingWrites => Volatile.Read(ref outstandingWrites);

    /// <summary>If set, a thread that has a <see cref="Ring"/> submits reads, writes and flushes through it, within these limits.</summary>
    internal InFlightLimiter? RingLimiter { get; set; }

    /// <summary>The lane is closed and all its I/O has completed.</summary>
    internal bool IsStopped => Volatile.Read(ref running) == 0;

    public IMemoryOwner<byte> RentBuffer(int lengthBytes) => AlignedBufferPool.Shared.RentAligned(lengthBytes);

    public ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer) => ReadAsync(offsetBytes, buffer, CancellationToken.None);

    /// <param name="giveUp">
    /// Cancels the wait, not the I/O. <paramref name="buffer"/> is not touched afterwards unless it is an <see cref="AlignedBuffer"/>.
    /// </param>
    public ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer, CancellationToken giveUp)
    {
        if (!TryGetAligned(buffer, out var own, out var start))
        {
            return ReadByCopyAsync(offsetBytes, buffer, giveUp);
        }

        Check("A read", offsetBytes, buffer.Length);
        own.Retain();
        return new(Queue(DeviceVerb.Read, offsetBytes, buffer.Length, own, start).WaitAsync(giveUp));
    }

    async ValueTask ReadByCopyAsync(long offsetBytes, Memory<byte> buffer, CancellationToken giveUp)
    {
        Check("A read", offsetBytes, buffer.Length);
        using var bounce = AlignedBufferPool.Shared.RentAligned(buffer.Length);
        bounce.Retain();
        await Queue(DeviceVerb.Read, offsetBytes, buffer.Length, bounce, 0).WaitAsync(giveUp);
        // Copy only after a successful wait: a caller that stopped waiting may already have reused its buffer.
        bounce.GetSpan()[..buffer.Length].CopyTo(buffer.Span);
    }

    public ValueTask WriteAsync(long offsetBytes, ReadOnlyMemory<byte> data) => WriteAsync(DeviceVerb.Write, offsetBytes, data);

    public ValueTask WriteDurableAsync(long offsetBytes, ReadOnlyMemory<byte> data) => WriteAsync(DeviceVerb.WriteDurable, offsetBytes, data);

    /// <summary>Returns and resets the time that the lane's threads have spent in I/O other than reads.</summary>
    public TimeSpan TakeWritingTime() => Stopwatch.GetElapsedTime(0, Interlocked.Exchange(ref writingTicks, 0));

    public ValueTask FlushAsync() => new(Queue(DeviceVerb.Flush, 0, 0));

    public ValueTask ZeroAsync(long offsetBytes, long lengthBytes, bool mayPunch)
    {
        Check("Zeroing", offsetBytes, lengthBytes);
        RefuseReadOnly();
        return new(Queue(mayPunch ? DeviceVerb.ZeroPunch : DeviceVerb.Zero, offsetBytes, lengthBytes));
    }

    public ValueTask DiscardAsync(long offsetBytes, long lengthBytes)
    {
        Check("A discard", offsetBytes, lengthBytes);
        RefuseReadOnly();
        return new(Queue(DeviceVerb.Discard, offsetBytes, lengthBytes));
    }

    public async ValueTask<bool> TryCopyAsync(long offsetBytes, VolumeSegment source)
    {
        Check("A copy", offsetBytes, source.LengthBytes);
        RefuseReadOnly();
        if (source.Device is not DeviceLane { handle: var from })
        {
            return false;
        }

        var held = false;
        from.DangerousAddRef(ref held);
        try
        {
            await Queue(DeviceVerb.Copy, offsetBytes, source.LengthBytes,
                copy: () => offload.Copy(from, source.DeviceOffsetBytes, offsetBytes, source.LengthBytes));
            return true;
        }
        catch (IOException)
        {
            // The caller reads and writes the range instead, which reports any real failure.
            return false;
        }
        finally
        {
            from.DangerousRelease();
        }
    }

    /// <summary>Completes as soon as this lane has no write queued or in flight.</summary>
    public Task WhenWritesReturnedAsync()
    {
        lock (guard)
        {
            if (outstandingWrites == 0)
            {
                return Task.CompletedTask;
            }

            var drain = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            drains.Add(drain);
            return drain.Task;
        }
    }

    /// <summary>Rejects new requests. The threads exit after completing those already queued.</summary>
    public void Dispose()
    {
        lock (guard)
        {
            if (closed)
            {
                return;
            }

            closed = true;
        }

        for (var i = 0; i < threads; i++)
        {
            pending.Release();
        }
    }

    ValueTask WriteAsync(DeviceVerb verb, long offsetBytes, ReadOnlyMemory<byte> data)
    {
        Check("A write", offsetBytes, data.Length);
        RefuseReadOnly();
        if (TryGetAligned(data, out var own, out var start))
        {
            own.Retain();
            return new(Queue(verb, offsetBytes, data.Length, own, start));
        }

        // The request owns a copy, because a caller that timed out may reuse its memory while the write is in flight.
        var bounce = AlignedBufferPool.Shared.RentAligned(data.Length);
        data.Span.CopyTo(bounce.GetSpan());
        return new(Queue(verb, offsetBytes, data.Length, bounce, 0));
    }

    /// <exception cref="ArgumentOutOfRangeException">The range is not whole sectors, or not inside the device.</exception>
    internal void Check(string what, long offsetBytes, long lengthBytes) => device.Geometry.Check(Name, what, offsetBytes, lengthBytes);

    void RefuseReadOnly()
    {
        if (device.ReadOnly)
        {
            throw new InvalidOperationException($"{Name} was opened read-only.");
        }
    }

    static bool TryGetAligned(ReadOnlyMemory<byte> memory, out AlignedBuffer buffer, out int start) =>
        MemoryMarshal.TryGetMemoryManager(memory, out buffer!, out start, out _) && start % AlignedBuffer.Alignment == 0;

    Task Queue(
        DeviceVerb verb, long offsetBytes, long lengthBytes, AlignedBuffer? buffer = null, int bufferOffset = 0, Func<int>? copy = null)
    {
        var ring = RingLimiter is not null && RingRequest.Supports(verb) ? Ring.Current : null;
        var request = new DeviceRequest(verb, offsetBytes, lengthBytes, buffer, bufferOffset, inline || ring is not null) { Copy = copy };
        if (request.Changes && device.AreWritesStopped())
        {
            request.Buffer?.Release();
            return Task.FromException(HaltAlarm.StoppedWrite(Name));
        }

        lock (guard)
        {
            if (closed)
            {
                request.Buffer?.Release();
                throw new ObjectDisposedException(nameof(DeviceLane), $"The lane '{name}' of {Name} is closed.");
            }

            // R8: the write counts as in flight from here on, even while it is queued, and whether a thread or a ring submits it.
            outstandingWrites += request.Changes ? 1 : 0;
            if (ring is null)
            {
                queue.Enqueue(request);
            }
            else
            {
                Interlocked.Increment(ref running);
            }
        }

        if (ring is null)
        {
            pending.Release();
        }
        else
        {
            new RingRequest(ring, RingLimiter!, handle.Descriptor, device, request, finishAndLeave).Begin();
        }

        return request.Done;
    }

    void FinishAndLeave(DeviceRequest request, Exception? failure)
    {
        Finish(request, failure);
        Leave();
    }

    void Work()
    {
        using var forced = ForcesWrites ? new ForcedWrites() : null;
        while (true)
        {
            pending.Wait();
            DeviceRequest? request;
            lock (guard)
            {
                if (!queue.TryDequeue(out request))
                {
                    // Closed and empty: one release per thread was added on closing.
                    break;
                }
            }

            var began = Stopwatch.GetTimestamp();
            var failure = DeviceCalls.Perform(handle.Descriptor, Name, device.Geometry, request, forced);
            Interlocked.Add(ref writingTicks, request.Verb == DeviceVerb.Read ? 0 : Stopwatch.GetTimestamp() - began);
            Finish(request, failure);
        }

        Leave();
    }

    void Leave()
    {
        if (Interlocked.Decrement(ref running) == 0)
        {
            handle.DangerousRelease();
        }
    }

    void Finish(DeviceRequest request, Exception? failure)
    {
        request.Buffer?.Release();
        TaskCompletionSource[] drained = [];
        if (request.Changes)
        {
            lock (guard)
            {
                if (--outstandingWrites == 0 && drains.Count > 0)
                {
                    drained = [.. drains];
                    drains.Clear();
                }
            }
        }

        // Complete only after decrementing, so that the caller never sees its own finished write as outstanding.
        request.Complete(failure);
        foreach (var drain in drained)
        {
            drain.SetResult();
        }
    }
}

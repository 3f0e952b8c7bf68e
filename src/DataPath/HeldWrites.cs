using OvirtSpm.Contracts;

namespace OvirtSpm.DataPath;

/// <summary>The writes that are waiting for one volume to be extended. They share a single request to the SPM.</summary>
/// <remarks>
/// All of them fail when the first reaches the hold limit: that failure pauses the guest, and QEMU is unresponsive until the others have
/// completed.
/// </remarks>
internal sealed class HeldWrites(IGrowthRequests growth, VolumeExportOptions options, TimeProvider clock, ExportMetrics? metrics)
{
    readonly Lock guard = new();
    readonly List<Waiter> waiting = [];
    readonly CancellationTokenSource stop = new();
    long allocatedBytes;
    long? fullSince;
    bool asking;
    bool closed;

    public int Count
    {
        get
        {
            lock (guard)
            {
                return waiting.Count;
            }
        }
    }

    /// <summary>Waits until the volume has <paramref name="endBytes"/>.</summary>
    /// <returns>
    /// None if the write may proceed; NoSpace if the hold limit expired or the pool is full; ShuttingDown if the volume is being
    /// deactivated.
    /// </returns>
    public async ValueTask<NbdError> WaitAsync(long endBytes, CancellationToken gone)
    {
        var waiter = new Waiter(endBytes);
        var ask = false;
        lock (guard)
        {
            // The table may have grown since the caller checked it, in which case no wakeup would follow.
            if (endBytes <= allocatedBytes)
            {
                return NbdError.None;
            }

            if (closed)
            {
                return NbdError.ShuttingDown;
            }

            if (fullSince is { } since && clock.GetElapsedTime(since) < options.PoolFullMemory)
            {
                return NbdError.NoSpace;
            }

            fullSince = null;
            waiting.Add(waiter);
            ask = !asking;
            asking = true;
        }

        var start = clock.GetTimestamp();
        if (ask)
        {
            _ = AskAsync();
        }

        var outcome = "gone";
        // Cancel the waiter directly: Task.WaitAsync would continue on an arbitrary thread, which the simulation cannot replay.
        using var left = gone.Register(() => waiter.Done.TrySetCanceled(gone));
        // R31: fail well before the guest's own I/O timeout.
        using var limit = clock.CreateTimer(_ => Expire(waiter), null, options.HoldLimit, Timeout.InfiniteTimeSpan);
        try
        {
            var error = await waiter.Done.Task;
            outcome = error switch { null => "limit", NbdError.None => "grown", NbdError.NoSpace => "full", _ => "deactivated" };
            return error ?? NbdError.NoSpace;
        }
        finally
        {
            lock (guard)
            {
                waiting.Remove(waiter);
            }

            metrics?.Held(clock.GetElapsedTime(start), outcome);
        }
    }

    /// <summary>Releases the writes that fit the new size. The caller must already have switched to the new table.</summary>
    public void Grown(long bytes)
    {
        lock (guard)
        {
            allocatedBytes = bytes;
            fullSince = null;
            Finish(waiter => waiter.EndBytes <= bytes, NbdError.None);
        }
    }

    /// <summary>Fails all held writes. None of them has been issued to the device.</summary>
    public void Close()
    {
        lock (guard)
        {
            closed = true;
            Finish(_ => true, NbdError.ShuttingDown);
        }

        stop.Cancel();
    }

    async Task AskAsync()
    {
        while (true)
        {
            long wanted;
            lock (guard)
            {
                if (waiting.Count == 0 || closed)
                {
                    asking = false;
                    return;
                }

                wanted = waiting.Max(waiter => waiter.EndBytes);
            }

            var answer = await AskOnceAsync(wanted);
            bool satisfied;
            lock (guard)
            {
                if (answer == GrowthAnswer.PoolFull)
                {
                    fullSince = clock.GetTimestamp();
                    Finish(_ => true, NbdError.NoSpace);
                }

                satisfied = allocatedBytes >= wanted;
            }

            // Request more at once for writes that arrived meanwhile, but delay a retry after a refusal or an unloaded table.
            if (!satisfied && answer != GrowthAnswer.PoolFull)
            {
                try
                {
                    await Task.Delay(options.RetryDelay, clock, stop.Token);
                }
                catch (OperationCanceledException)
                {
                }
            }
        }
    }

    async Task<GrowthAnswer> AskOnceAsync(long wanted)
    {
        try
        {
            // An SPM that never replies must not block the requests of later writes.
            return await growth.AskAsync(wanted, stop.Token).WaitAsync(options.HoldLimit, clock, stop.Token);
        }
        catch (Exception failed)
        {
            Defects.Note(failed, "an extend for held writes");
            // The writes stay held until the hold limit. The implementation of the port logs its own failures.
            return GrowthAnswer.Later;
        }
    }

    void Expire(Waiter first)
    {
        lock (guard)
        {
            if (waiting.Contains(first))
            {
                // QEMU keeps only 16 requests in flight. Fail the writes queued behind them at once, instead of holding them again.
                fullSince = clock.GetTimestamp();
                Finish(_ => true, null);
            }
        }
    }

    void Finish(Func<Waiter, bool> which, NbdError? with)
    {
        foreach (var waiter in waiting.Where(which).ToList())
        {
            waiting.Remove(waiter);
            waiter.Done.TrySetResult(with);
        }
    }

    sealed class Waiter(long endBytes)
    {
        public long EndBytes { get; } = endBytes;

        /// <summary>The result is null if the hold limit expired.</summary>
        public TaskCompletionSource<NbdError?> Done { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}

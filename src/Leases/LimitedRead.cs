namespace OvirtSpm.Leases;

/// <summary>A read with a timeout. The task completes with whichever comes first.</summary>
/// <remarks>A host polls its leases every second, so each read is kept to one task and one timer.</remarks>
internal sealed class LimitedRead(long offsetBytes, int bytes, TimeSpan limit) : TaskCompletionSource<string?>
{
    private ITimer? timer;

    /// <returns>Null on success, otherwise the error.</returns>
    public Task<string?> Begin(ILeaseArea area, Memory<byte> buffer, TimeProvider clock)
    {
        _ = ReadAsync(area, buffer);
        if (Task.IsCompleted)
        {
            return Task;
        }

        if (limit <= TimeSpan.Zero)
        {
            TookTooLong();
            return Task;
        }

        // The exchange is a memory barrier: the read may be completing on another thread, and one side should dispose of the timer.
        Interlocked.Exchange(ref timer, clock.CreateTimer(static read => ((LimitedRead)read!).TookTooLong(), this, limit, Timeout.InfiniteTimeSpan));
        if (Task.IsCompleted)
        {
            timer!.Dispose();
        }

        return Task;
    }

    private async Task ReadAsync(ILeaseArea area, Memory<byte> buffer)
    {
        try
        {
            await area.ReadAsync(offsetBytes, buffer);
            timer?.Dispose();
            TrySetResult(null);
        }
        catch (IOException failure)
        {
            // The error is returned, not thrown, because it would go unobserved if the caller has stopped waiting.
            timer?.Dispose();
            TrySetResult(failure.Message);
        }
        catch (Exception broken)
        {
            TrySetException(broken);
        }
    }

    private void TookTooLong()
    {
        timer?.Dispose();
        TrySetResult(FormattableString.Invariant($"reading {bytes} bytes at {offsetBytes} took longer than {limit.TotalSeconds:0.###} s"));
    }
}

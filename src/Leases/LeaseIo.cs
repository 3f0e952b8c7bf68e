namespace OvirtSpm.Leases;

/// <summary>Lease I/O with a timeout. A write that times out is reported as failed, but counts as in flight until it completes.</summary>
/// <remarks>
/// I/O cannot be canceled, so an abandoned write may land at any later time. Callers must not release a lease while a write is in flight
/// (R8), nor issue a second write to the same sector: the two could land in the wrong order.
/// </remarks>
internal sealed class LeaseIo(ILeaseArea area, TimeProvider clock, OutstandingWrites outstanding)
{
    /// <returns>
    /// Null on success, otherwise the error. After a timeout the device may still fill the buffer, so it must not be reused.
    /// </returns>
    public ValueTask<string?> ReadAsync(long offsetBytes, Memory<byte> buffer, TimeSpan limit) =>
        new(new LimitedRead(offsetBytes, buffer.Length, limit).Begin(area, buffer, clock));

    /// <param name="data">The caller must not modify the buffer afterwards.</param>
    public PendingWrite Write(long offsetBytes, ReadOnlyMemory<byte> data)
    {
        outstanding.Issued();
        return new PendingWrite(this, offsetBytes, WriteCountedAsync(offsetBytes, data));
    }

    /// <returns>False when <paramref name="io"/> is still running after <paramref name="limit"/>.</returns>
    public async ValueTask<bool> WithinAsync(Task io, TimeSpan limit)
    {
        if (io.IsCompleted)
        {
            return true;
        }

        if (limit <= TimeSpan.Zero)
        {
            return false;
        }

        try
        {
            await io.WaitAsync(limit, clock);
            return true;
        }
        catch (TimeoutException)
        {
            return io.IsCompleted;
        }
    }

    // The exception is returned, not thrown, because it would go unobserved if the caller has stopped waiting.
    private async Task<IOException?> WriteCountedAsync(long offsetBytes, ReadOnlyMemory<byte> data)
    {
        try
        {
            await area.WriteAsync(offsetBytes, data);
            return null;
        }
        catch (IOException failure)
        {
            return failure;
        }
        finally
        {
            outstanding.Returned();
        }
    }
}

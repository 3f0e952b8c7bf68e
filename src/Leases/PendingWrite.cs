namespace OvirtSpm.Leases;

/// <summary>A lease write that was issued, and may still be in flight.</summary>
internal sealed class PendingWrite(LeaseIo io, long offsetBytes, Task<IOException?> returned)
{
    public bool HasReturned => returned.IsCompleted;

    /// <summary>Waits for the write. May be called again after a timeout.</summary>
    /// <returns>Null once the write is durable, otherwise the error.</returns>
    public async ValueTask<string?> WithinAsync(TimeSpan limit) => await io.WithinAsync(returned, limit)
        ? (await returned)?.Message
        : FormattableString.Invariant($"the write at {offsetBytes} took longer than {limit.TotalSeconds:0.###} s and may still reach the disk");
}

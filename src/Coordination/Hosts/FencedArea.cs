namespace OvirtSpm.Coordination.Hosts;

/// <summary>Wraps a special volume for the SPM, and checks the fence immediately before every write.</summary>
/// <remarks>
/// Updating a record of several sectors takes several writes and reads. A host that stalls in between could otherwise resume after its
/// deadline and overwrite its successor's data.
/// </remarks>
sealed class FencedArea(ILeaseArea inner, PoolFence fence) : ILeaseArea
{
    public int SectorSize => inner.SectorSize;

    public long SizeBytes => inner.SizeBytes;

    public ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer) => inner.ReadAsync(offsetBytes, buffer);

    /// <exception cref="Refusal">The term has ended or is interim. This write was not issued.</exception>
    public async ValueTask WriteAsync(long offsetBytes, ReadOnlyMemory<byte> data)
    {
        fence.RefuseInterim();
        if (fence.Issue(() => inner.WriteAsync(offsetBytes, data)) is not { } writing)
        {
            throw Refusal.Unknown(
                $"this host stopped being SPM ({fence.ClosedBecause ?? "its deadline passed"}) before the change was fully written. " +
                "It is safe to retry; the current SPM will complete the change.");
        }
        await writing;
    }
}

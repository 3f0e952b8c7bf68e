namespace OvirtSpm.DataPath;

/// <summary>An export that calls <c>mayWrite</c> before every modification (R13). It is for the pool's own writes, not a guest's.</summary>
sealed class GuardedExport(INbdExport inner, Func<bool> mayWrite) : INbdExport
{
    const long StepBytes = 32L << 20;

    public string Name => inner.Name;

    public long SizeBytes => inner.SizeBytes;

    public int SectorSize => inner.SectorSize;

    public bool ReadOnly => inner.ReadOnly;

    public ValueTask<NbdError> ReadAsync(long offsetBytes, Memory<byte> buffer, CancellationToken gone) => inner.ReadAsync(offsetBytes, buffer, gone);

    public ValueTask<NbdError> WriteAsync(long offsetBytes, ReadOnlyMemory<byte> data, bool fua, CancellationToken gone) =>
        mayWrite() ? inner.WriteAsync(offsetBytes, data, fua, gone) : Refused;

    /// <remarks>
    /// A request can cover 4 GiB, which takes minutes if the storage cannot offload zeroing, so each 32 MiB step is checked.
    /// </remarks>
    public async ValueTask<NbdError> WriteZeroesAsync(long offsetBytes, long lengthBytes, NbdCommandFlags flags, CancellationToken gone)
    {
        for (var done = 0L; done < lengthBytes; done += StepBytes)
        {
            if (!mayWrite())
            {
                return NbdError.NotPermitted;
            }
            var error = await inner.WriteZeroesAsync(offsetBytes + done, Math.Min(StepBytes, lengthBytes - done), flags, gone);
            if (error != NbdError.None)
            {
                return error;
            }
        }
        return NbdError.None;
    }

    public ValueTask<NbdError> TrimAsync(long offsetBytes, long lengthBytes, bool fua, CancellationToken gone) =>
        mayWrite() ? inner.TrimAsync(offsetBytes, lengthBytes, fua, gone) : Refused;

    public ValueTask<NbdError> FlushAsync(CancellationToken gone) => inner.FlushAsync(gone);

    public IReadOnlyList<NbdExtent> BlockStatus(long offsetBytes, long lengthBytes, int extentsMax) => inner.BlockStatus(offsetBytes, lengthBytes, extentsMax);

    static ValueTask<NbdError> Refused => ValueTask.FromResult(NbdError.NotPermitted);
}

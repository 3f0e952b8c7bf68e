namespace OvirtSpm.Storage.Local;

/// <summary>Enforces the reserve and the over-commit limit in a local domain.</summary>
/// <remarks>R46: the margin always stays free, because a guest can use a local disk without activating it.</remarks>
sealed class LocalSpace(ILocalStore store)
{
    const long UnitBytes = 1 << 20;

    long pendingBytes;

    public async Task<PoolSpace> NowAsync() => Of(await store.SpaceAsync(), await store.ListAsync());

    public PoolSpace Of(StoreSpace space, IReadOnlyList<StoredVolume> volumes) =>
        new(space.SizeBytes, space.FreeBytes, volumes.Sum(Promised), store.Settings.Space, UnitBytes);

    /// <summary>Checks that a change fits, and counts it against the over-commit limit until the result is disposed.</summary>
    /// <param name="writtenBytes">The space that is needed immediately.</param>
    /// <param name="promisedBytes">The amount added to the total size that the volumes can grow to.</param>
    /// <param name="what">The start of the error message, such as "volume X was not created".</param>
    public async Task<IDisposable> PromiseAsync(long writtenBytes, long promisedBytes, string what)
    {
        // Read the counter before the volumes, so that a change that finishes in between is not missed.
        var others = Interlocked.Add(ref pendingBytes, promisedBytes) - promisedBytes;
        var change = new PendingChange(this, promisedBytes);
        try
        {
            var space = await NowAsync();
            RefuseFull(space with { PromisedBytes = space.PromisedBytes + others }, writtenBytes, promisedBytes, what);
            return change;
        }
        catch
        {
            change.Dispose();
            throw;
        }
    }

    /// <inheritdoc cref="WatchedCopy.FillAboveReserveAsync"/>
    public Task FillAboveReserveAsync(Func<CancellationToken, Task> fill, TimeProvider clock, CancellationToken stop) =>
        Watch(clock).FillAboveReserveAsync(fill, stop);

    public Task CopyAboveReserveAsync(Func<CancellationToken, Task> copy, TimeProvider clock, CancellationToken stop) =>
        Watch(clock).RunAsync(copy, stop);

    WatchedCopy Watch(TimeProvider clock) => new(async () => Of(await store.SpaceAsync(), []), clock);

    void RefuseFull(PoolSpace space, long writtenBytes, long promisedBytes, string what)
    {
        if (Math.Max(writtenBytes, UnitBytes) > space.FreeBytes - space.ReserveBytes)
        {
            throw Refusal.NoSpace(
                $"{what}: {SizeText.Format(Math.Max(writtenBytes, UnitBytes))} needed, "
                    + $"but {store.Place} has {SizeText.Format(space.FreeBytes)} free"
                    + (space.ReserveBytes > 0 ? $", of which {SizeText.Format(space.ReserveBytes)} is reserved for running guests" : "")
                    + ". Delete volumes, or enlarge it.");
        }
        MaintenanceSpace.Require(space, writtenBytes, what);
        SpacePromises.Check(space, space.PromisedBytes + promisedBytes, what);
    }

    /// <summary>The size to which a volume can grow.</summary>
    public static long Promised(StoredVolume volume) => volume switch
    {
        { IsThere: false } => 0,
        { Notes.IsTemplate: true } or { Notes.IsRetired: true } => volume.AllocatedBytes,
        _ => Math.Max(volume.Notes.SizeBytes, volume.AllocatedBytes),
    };

    sealed class PendingChange(LocalSpace space, long bytes) : IDisposable
    {
        public void Dispose() => Interlocked.Add(ref space.pendingBytes, -bytes);
    }
}

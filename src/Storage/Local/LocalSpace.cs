namespace OvirtSpm.Storage.Local;

/// <summary>Who may take the last of a store, and how much may be promised altogether.</summary>
sealed class LocalSpace(ILocalStore store)
{
    const long UnitBytes = 1 << 20;

    public async Task<PoolSpace> NowAsync() => Of(await store.SpaceAsync(), await store.ListAsync());

    public PoolSpace Of(StoreSpace space, IReadOnlyList<StoredVolume> volumes) =>
        new(space.SizeBytes, space.FreeBytes, volumes.Sum(Promised), store.Settings.Space, UnitBytes);

    /// <param name="writtenBytes">What will surely be written.</param>
    /// <param name="promisedBytes">By how much more the volumes may grow then.</param>
    /// <param name="what">What is not done otherwise.</param>
    public async Task RefuseFullAsync(long writtenBytes, long promisedBytes, string what)
    {
        var space = await NowAsync();
        if (Math.Max(writtenBytes, UnitBytes) > space.FreeBytes - space.ReserveBytes)
        {
            throw Refusal.NoSpace(
                $"{what}: {SizeText.Format(Math.Max(writtenBytes, UnitBytes))} needed, "
                    + $"but {store.Place} has {SizeText.Format(space.FreeBytes)} free"
                    + (space.ReserveBytes > 0 ? $", of which {SizeText.Format(space.ReserveBytes)} is reserved for running guests" : "")
                    + ". Delete volumes, or enlarge it.");
        }
        if (promisedBytes > 0 && space.PromiseLimitBytes is { } limit && space.PromisedBytes + promisedBytes > limit)
        {
            throw Refusal.NoSpace(
                $"{what}: the volumes of {store.Place} may grow to {SizeText.Format(space.PromisedBytes)}, with this one to {SizeText.Format(space.PromisedBytes + promisedBytes)}; an over-commit of {space.Rules.OvercommitPercent} % allows {SizeText.Format(limit)}. Delete volumes, or raise it with 'spm domain set --overcommit'.");
        }
    }

    static long Promised(StoredVolume volume) => !volume.IsThere ? 0 : volume.Notes.IsTemplate ? volume.AllocatedBytes : Math.Max(volume.Notes.SizeBytes, volume.AllocatedBytes);
}

namespace OvirtSpm.Storage.Local;

/// <summary>Enforces the reserve and the over-commit limit in a local domain.</summary>
sealed class LocalSpace(ILocalStore store)
{
    const long UnitBytes = 1 << 20;

    public async Task<PoolSpace> NowAsync() => Of(await store.SpaceAsync(), await store.ListAsync());

    public PoolSpace Of(StoreSpace space, IReadOnlyList<StoredVolume> volumes) =>
        new(space.SizeBytes, space.FreeBytes, volumes.Sum(Promised), store.Settings.Space, UnitBytes);

    /// <param name="writtenBytes">The space that is needed immediately.</param>
    /// <param name="promisedBytes">The amount added to the total size that the volumes can grow to.</param>
    /// <param name="what">The start of the error message, such as "volume X was not created".</param>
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

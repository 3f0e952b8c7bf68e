namespace OvirtSpm.Storage.Files;

/// <summary>Enforces the reserve and the over-commit limit in a file domain.</summary>
sealed class FileSpaceRules(FileTerm term)
{
    public const long UnitBytes = 1 << 20;

    readonly SpacePromises promises = new();

    public async Task<PoolSpace> NowAsync()
    {
        var now = await term.Share.SpaceAsync();
        return Of(now, term.Settings.Space, Promised(term.Volumes.All));
    }

    public static PoolSpace Of(ShareSpace space, SpaceTags rules, long promisedBytes) => new(space.SizeBytes, space.FreeBytes, promisedBytes, rules, UnitBytes);

    /// <summary>Sums the allocated sizes of parents and templates, and the maximum sizes of all other volumes.</summary>
    public static long Promised(IReadOnlyCollection<VolumeInfo> volumes) => Promised(volumes, []);

    public static long MaxBytes(VolumeSlot slot) =>
        slot.Format == VolumeFormat.Cow ? CowSizes.MaximumBytes(slot.ContentBytes(), UnitBytes) : slot.CapacityBytes;

    /// <summary>Fails before a long copy if the data does not fit above the reserve.</summary>
    /// <param name="bytes">The number of bytes that will be written.</param>
    public async Task RefuseFullAsync(long bytes, string what)
    {
        var space = await NowAsync();
        // Even an empty volume needs space for its lease, metadata and qcow2 tables.
        bytes = Math.Max(bytes, UnitBytes);
        if (bytes > space.FreeBytes - space.ReserveBytes)
        {
            throw Refusal.NoSpace(
                $"{what}: {SizeText.Format(bytes)} needed, but the file system has {SizeText.Format(space.FreeBytes)} free"
                    + (space.ReserveBytes > 0 ? $", of which {SizeText.Format(space.ReserveBytes)} is reserved for running guests" : "")
                    + ". Delete volumes, or enlarge it.");
        }
    }

    /// <inheritdoc cref="ImageWork.Promise"/>
    public IDisposable Promise(SpacePromise promise, string what) => promises.Add(promise, term.Settings.Space, () =>
    {
        var volumes = term.Volumes.All;
        return pending => Of(term.Space, term.Settings.Space, Promised(volumes, pending));
    }, what);

    static long Promised(IReadOnlyCollection<VolumeInfo> volumes, IReadOnlyList<SpacePromise> pending) =>
        SpacePromises.TotalBytes(volumes, volume => volume.Slot is { } slot ? MaxBytes(slot) : 0, pending);
}

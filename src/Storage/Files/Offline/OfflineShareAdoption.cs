namespace OvirtSpm.Storage.Files.Offline;

/// <summary>Adopts an oVirt file domain by adding the ovirt-spm files to it, under the SPM lease.</summary>
/// <remarks>
/// The files are created in this epoch's staging directory, and the rename of the settings file is the commit point (F1). After an earlier
/// crash, oVirt can still use the domain, and the command can be repeated.
/// </remarks>
static class OfflineShareAdoption
{
    /// <summary>
    /// The setting that lists the lease files that were empty before the adoption, as they are in a local oVirt domain. A release truncates
    /// them again.
    /// </summary>
    const string EmptyKey = "OVIRT_EMPTY=";

    /// <summary>The setting of a domain that had no <c>xleases</c> before the adoption. A release removes the file.</summary>
    public const string NoExternalLeases = "OVIRT_MISSING=" + DomainFiles.ExternalLeases;

    const string What = "cannot adopt the domain";

    /// <summary>The paths that an adoption adds.</summary>
    public static IReadOnlyList<string> Added { get; } = [DomainFiles.Spm, DomainFiles.Settings, DomainFiles.StagingRoot + "/"];

    /// <exception cref="Refusal">The domain cannot be adopted in its current state.</exception>
    public static void Check(FileStorage storage, AdoptionOptions options)
    {
        var (description, what) = (storage.Description, $"{storage.Share.Path}: cannot adopt domain {storage.Uuid}");
        FileDomainCreator.CheckTimeouts(options.IoTimeoutSeconds, options.WatchdogTimeoutSeconds);
        if (description.Version != DomainLimits.Version)
        {
            throw Refusal.Conflict($"{what}: it has version {description.Version}. Upgrade it to version {DomainLimits.Version} in oVirt "
                + "first; until then it is read-only.");
        }
        if (description.AlignmentBytes != DomainLimits.AlignmentBytes)
        {
            throw Refusal.Conflict($"{what}: its lease alignment is {description.AlignmentBytes} bytes; "
                + $"only {DomainLimits.AlignmentBytes} is supported. Use it with oVirt.");
        }
    }

    public static IReadOnlyList<string> Notes(FileStorage storage) => storage.Description.Pool is { } pool
        ? [$"it is attached to oVirt data center {pool}: put it into maintenance and detach it there. While an oVirt host uses it, "
            + "no ovirt-spm host becomes SPM (R23)."] : [];

    /// <exception cref="Refusal">The domain is in use, or cannot be adopted in its current state.</exception>
    public static async Task<PoolSettings> RunAsync(IShare share, OfflinePorts ports, AdoptionOptions options, CancellationToken stop)
    {
        var storage = await FileStorage.OpenAsync(share);
        if (storage.Settings is { } already)
        {
            return already;
        }
        Check(storage, options);
        var before = await LeaseFileSettingsAsync(share);
        var timing = new LeaseTiming(TimeSpan.FromSeconds(options.IoTimeoutSeconds), TimeSpan.FromSeconds(options.WatchdogTimeoutSeconds));
        using var leases = await ShareLeases.PrepareAsync(storage, timing, ports.WallClock, What);
        var tenure = await OvirtDomainLease.TakeAsync(leases, ports, options, What, stop);
        try
        {
            return await AsSpmAsync(share, ports.Choice, options, before, tenure.Fence);
        }
        finally
        {
            await tenure.LeaveAsync();
        }
    }

    /// <summary>The files that were empty when the domain was adopted.</summary>
    public static IReadOnlyList<string> EmptyBefore(PoolSettings settings) =>
        settings.Others.FirstOrDefault(line => line.StartsWith(EmptyKey, StringComparison.Ordinal))?[EmptyKey.Length..].Split(' ', StringSplitOptions.RemoveEmptyEntries) ?? [];

    /// <summary>Adds the files. The caller holds the SPM lease.</summary>
    static async Task<PoolSettings> AsSpmAsync(
        IShare share, IChoice choice, AdoptionOptions options, List<string> before, PoolFence fence)
    {
        using var entry = fence.Enter();
        var storage = await FileStorage.OpenAsync(share);
        if (storage.Settings is { } already)
        {
            return already; // a previous owner of the lease has adopted it
        }
        var staging = new OfflineStaging(share, fence, What);
        await staging.OpenAsync();
        await share.CreateFileAsync(staging.At("spm"), SpmLayout.VolumeBytes);
        using (var spm = share.OpenRecords(staging.At("spm"), readOnly: false, storage.Description.BlockSize))
        {
            foreach (var write in SpmVolumeCreation.Writes(Superblock.OfAdopted(RandomIdentity.Guid(choice), storage.Uuid, spm.SectorSize)))
            {
                await spm.Window(0, spm.SizeBytes).WriteAsync(write.OffsetBytes, write.Bytes);
            }
        }
        var settings = new PoolSettings(new PoolTags(fence.Epoch, options.IoTimeoutSeconds, options.WatchdogTimeoutSeconds, NotForOvirt: false), SpaceTags.Default)
        {
            Others = new([.. before]),
        };
        await share.WriteAsync(staging.At(PoolSettings.FileName), settings.ToBytes());
        await staging.MoveAsync(staging.At("spm"), DomainFiles.Spm);
        await staging.MoveAsync(staging.At(PoolSettings.FileName), DomainFiles.Settings);
        staging.Confirm();
        return settings;
    }

    static async Task<List<string>> LeaseFileSettingsAsync(IShare share)
    {
        var found = new List<string>();
        foreach (var file in (string[])[DomainFiles.Ids, DomainFiles.Leases, DomainFiles.ExternalLeases])
        {
            if (await share.StatAsync(file) is { SizeBytes: 0 })
            {
                found.Add(file);
            }
        }
        List<string> lines = found is [] ? [] : [EmptyKey + string.Join(' ', found)];
        return await share.StatAsync(DomainFiles.ExternalLeases) is null ? [.. lines, NoExternalLeases] : lines;
    }
}

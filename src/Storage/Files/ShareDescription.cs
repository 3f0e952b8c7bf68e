namespace OvirtSpm.Storage.Files;

/// <summary>Builds the API description of a file domain. Writes nothing.</summary>
static class ShareDescription
{
    public static async Task<DomainReply> DescribeAsync(FileStorage storage)
    {
        var (space, volumes) = (await storage.Share.SpaceAsync(), (await FileView.OfAsync(await storage.RecentAsync())).Volumes);
        var settings = storage.Settings ?? new(PoolTags.Default, SpaceTags.Default);
        return new DomainReply(
            storage.Uuid.ToString(), storage.Share.Path, VolumeGroupUuid: "", space.SizeBytes, space.SizeBytes, space.FreeBytes,
            ExtentSizeBytes: 0, storage.Description.BlockSize, settings.Pool.IoTimeoutSeconds,
            settings.Pool.WatchdogTimeoutSeconds, settings.Pool.Epoch, Seqno: 0, UsableByOvirt: true, storage.Description.Version,
            storage.Settings is not null,
            SpaceDescription.Describe(FileSpaceRules.Of(space, settings.Space, FileSpaceRules.Promised(volumes))),
            storage.Description.Description is { Length: > 0 } text ? text : null, FileDomain.TimingOf(settings).FailoverBound.TotalSeconds, Kind: "file");
    }
}

namespace OvirtSpm.Storage.Local;

/// <summary>Answers read-only requests, whichever process owns the store.</summary>
static class LocalReader
{
    public static RequestHandlers HandlersOf(ILocalStore store, string host, ITemplateSources templates) => new RequestHandlers { Otherwise = request => Refuse(request, store) }
        .On(async (ListVolumesRequest _) =>
            (IReadOnlyList<VolumeReply>)[.. (await store.ListAsync()).Select(volume => LocalDescription.Describe(volume, store.Uuid, host, templates.Shown))])
        .On(async (GetVolumeRequest asked) =>
        {
            var volume = LocalDescription.FindNewest(asked.Volume, await store.ListAsync(), store.Uuid);
            return LocalDescription.Describe(await store.FindAsync(volume.Uuid) ?? volume, store.Uuid, host, templates.Shown);
        })
        .On(async (CheckVolumeRequest asked) => Check(LocalDescription.FindNewest(asked.Volume, await store.ListAsync(), store.Uuid)))
        .On(async (GetDomainRequest _) => await DescribeAsync(store))
        .On(async (CheckDomainRequest _) => await store.CheckAsync() is var findings ? new CheckReport(findings.All(finding => finding.Ok), findings) : null!)
        .On(async (GarbageRequest _) => new GarbageReply(await store.CollectAsync(remove: false)));

    static async Task<DomainReply> DescribeAsync(ILocalStore store)
    {
        var (space, volumes) = (await store.SpaceAsync(), await store.ListAsync());
        return new DomainReply(
            $"{store.Uuid}", store.Place, VolumeGroupUuid: "", space.SizeBytes, space.SizeBytes, space.FreeBytes, ExtentSizeBytes: 0,
            SectorSize: 4096, IoTimeoutSeconds: 0, WatchdogTimeoutSeconds: 0, Epoch: 0, Seqno: 0, UsableByOvirt: false, Version: 0,
            Adopted: true,
            SpaceDescription.Describe(new LocalSpace(store).Of(space, volumes)), store.Settings.Description, Kind: store.Kind);
    }

    static CheckReport Check(StoredVolume volume)
    {
        var finding = new Finding(volume is { IsThere: true, Problem: null }, "volume", $"{volume.Name}: {volume.Problem ?? (volume.IsThere ? "this host can open it" : "it is not on this host")}");
        return new CheckReport(finding.Ok, [finding]);
    }

    /// <summary>The error for a request that local domains do not support.</summary>
    static Refusal Refuse(IPoolRequest request, ILocalStore store) => Refusal.Unsupported(request switch
    {
        AddDeviceRequest => store.HowToAddDevice,
        ListSnapshotsRequest => LocalDomain.NoChains,
        JournalRequest => "a domain on local storage has no journal: each change is a single atomic step.",
        GuardRequest => Alone("there is nothing to guard from other hosts"),
        ListLeasesRequest or CreateLeaseRequest or DeleteLeaseRequest or ShowLeasesRequest or RebuildLeasesRequest =>
            Alone("it has no leases"),
        ListGrantsRequest or AddGrantRequest or RemoveGrantRequest or AuthorityRequest => Alone("it does not accept remote clients"),
        _ => Alone("this operation requires a shared domain"),
    });

    static string Alone(string what) => $"a domain on local storage belongs to this host alone: {what}.";
}

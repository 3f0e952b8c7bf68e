using OvirtSpm.Coordination.Grants;
using OvirtSpm.Coordination.UserLeases;
using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.Storage.Files;

/// <summary>
/// Answers read-only requests directly from the directory. It takes no lease and writes nothing, so it is safe while hosts are running.
/// </summary>
sealed class ShareReader(IShare share) : IStoragePool
{
    readonly RequestHandlers handlers = HandlersOf(() => FileStorage.OpenAsync(share), () => FileDomain.OpenAsync(share, readOnly: true));

    /// <param name="storage">Reads the current state of the domain.</param>
    /// <param name="pool">Opens the domain; fails if only oVirt may be its SPM.</param>
    /// <param name="events">The event log; null to open it on first use.</param>
    public static RequestHandlers HandlersOf(Func<Task<FileStorage>> storage, Func<Task<FileDomain>> pool, EventView? events = null) => new RequestHandlers()
        .On(async (GetDomainRequest _) => await ShareDescription.DescribeAsync(await storage()))
        .On(async (CheckDomainRequest _) => await ShareCheck.RunAsync(storage, pool))
        .On(async (ListLeasesRequest _) => await new LeaseDirectory(await pool()).ListAsync())
        .On(async (ShowLeasesRequest _) =>
        {
            var domain = await pool();
            return await HeldLeases.ReadAsync(domain) with { IsReading = domain.Share.IsReading ? true : null };
        })
        .On(async (ListVolumesRequest asked, IProgress<double>? _, CancellationToken stop) =>
        {
            var opened = await storage();
            var table = asked.StaleSizes == true ? await opened.RecentAsync() : await opened.VolumesAsync(stop);
            var (view, users) = await ReadViewAsync(opened, table, pool);
            return (IReadOnlyList<VolumeReply>)[.. view.Volumes.Select(volume => view.Describe(volume, users(volume)))];
        })
        .On(async (GetVolumeRequest asked) =>
        {
            var opened = await storage();
            var (view, users) = await ReadViewAsync(opened, await opened.RecentAsync(asked.Volume), pool);
            return view.Find(asked.Volume) is var volume ? view.Describe(volume, users(volume)) : null!;
        })
        .On(async (ListSnapshotsRequest asked) => await SnapshotsAsync(await storage(), asked))
        .On(async (CheckVolumeRequest asked) => await CheckAsync(await storage(), asked.Volume))
        .On(async (ListGrantsRequest _) => await GrantList.ReadAsync(await pool()))
        .On(async (AuthorityRequest _) => await GrantList.ReadAuthorityAsync(await pool()))
        .On(async (JournalRequest _) => await JournalView.ReadAsync(await pool(), null))
        .On(async (EventsRequest asked) => asked.Choose(await (events ??= new EventView(new EventArea(await pool()))).ReadAsync()))
        .On(async (GarbageRequest _) => new GarbageReply([.. (await FileGarbage.FindAsync((await pool()).Storage)).Select(found => found.Describe())]))
        .On(Task<GuardReply> (GuardRequest _) => throw Unsupported.Guard)
        .On(Task<FenceHostReply> (FenceHostRequest _) => throw Unsupported.Fence)
        .On(Task<TrimReply> (TrimRequest _) => throw Unsupported.Trim)
        .On(Task<AddDeviceReply> (AddDeviceRequest _) => throw Unsupported.Device)
        .On(Task<IReadOnlyList<ResizeDeviceReply>> (ResizeDevicesRequest _) => throw Unsupported.Device)
        .On(Task<DrainDeviceReply> (DrainDeviceRequest _) => throw Unsupported.Device)
        .On(Task<RemoveDeviceReply> (RemoveDeviceRequest _) => throw Unsupported.Device)
        .On(Task<DeviceViewReply> (DeviceViewRequest _) => throw Unsupported.Device);

    static async Task<SnapshotsReply> SnapshotsAsync(FileStorage storage, ListSnapshotsRequest asked)
    {
        var (volumes, users) = (await storage.RecentAsync(asked.Volume), await new VolumeUses(storage.Share).AllAsync());
        var list = SnapshotList.Describe(
            volumes.Find(asked.Volume), volumes.All,
            volume => users.FirstOrDefault(user => user.Volume == volume.Uuid && user.Writes)?.HostId);
        var snapshots = new InternalSnapshots(async volume =>
        {
            using var open = storage.Share.OpenFile(volumes.File(volume.Uuid)!.Path, readOnly: true, storage.Description.BlockSize, 0);
            return open.Data.SizeBytes == 0 ? [] : await Qcow2SnapshotNames.ReadAsync(
                new VolumeImage(new SegmentTable([new VolumeSegment(open.Data, 0, open.Data.SizeBytes)], 0, 0)));
        });
        return await snapshots.AddToAsync(list, asked, volumes.Find);
    }

    static async Task<CheckReport> CheckAsync(FileStorage storage, string reference)
    {
        var volumes = await storage.RecentAsync(reference);
        return await DiskCheck.RunAsync(volumes.Find(reference), volumes.All, async layer =>
        {
            var file = volumes.File(layer.Uuid)!;
            if (await ShareCheck.CheckImageAsync(storage, volumes, file) is { } fault)
            {
                return fault;
            }
            using var open = storage.Share.OpenFile(file.Path, readOnly: true, storage.Description.BlockSize, 0);
            await open.Data.ReadAsync(0, new byte[storage.Description.BlockSize]);
            return null;
        });
    }

    public Task<TReply> AskAsync<TReply>(
        IPoolRequest<TReply> request, IProgress<double>? progress = null, CancellationToken stop = default) =>
        CanAnswer(request) ? handlers.AnswerAsync(request, progress, stop)
        : throw new InvalidOperationException("a reader holds no lease: changes must go through an offline pool");

    /// <summary>
    /// Whether a request needs no lease: it only reads, or is one of the listed changes, which a file domain always refuses.
    /// </summary>
    public static bool CanAnswer(IPoolRequest request) =>
        request.OnlyReads || request is AddDeviceRequest or GuardRequest or FenceHostRequest;

    public ValueTask DisposeAsync()
    {
        share.Dispose();
        return ValueTask.CompletedTask;
    }

    static async Task<(FileView View, Func<VolumeInfo, IReadOnlyList<ActiveHost>> Users)> ReadViewAsync(
        FileStorage storage, FileTable table, Func<Task<FileDomain>> pool)
    {
        var controlArea = storage.Settings is null ? null : await pool();
        return (await FileView.OfAsync(table, controlArea), await FileView.UsersAsync(storage.Share, controlArea));
    }
}

/// <summary>The errors for requests that only block domains support.</summary>
static class Unsupported
{
    public static Refusal Guard => Refusal.Unsupported(
        "a file domain has no volume group that lvm2 could change, so there is nothing to guard.");

    public static Refusal Fence => Refusal.Unsupported(
        "a file domain needs no fencing: the server revokes a dead host's locks, and its disks can then be used elsewhere.");

    public static Refusal Trim => Refusal.Unsupported("the free space of a file domain belongs to its file system: run fstrim there.");

    public static Refusal Device => Refusal.Unsupported(
        "a file domain has no devices of its own: enlarge the file system instead (on the server, for a network file system).");
}

using OvirtSpm.Coordination.Grants;
using OvirtSpm.Coordination.UserLeases;
using OvirtSpm.Storage.Block.Spm.Garbage;
using OvirtSpm.VolumeOps.Live;

namespace OvirtSpm.Storage.Block.Spm;

/// <summary>
/// Answers read-only requests directly from the LUN. It takes no lease and writes nothing, so it is safe while hosts are running.
/// </summary>
sealed class LunReader(ILun lun) : IStoragePool
{
    /// <summary>How long and how often to poll for the end of a commit, which normally takes milliseconds.</summary>
    static readonly TimeSpan SettlingLimit = TimeSpan.FromSeconds(1), SettlingPause = TimeSpan.FromMilliseconds(10);

    readonly RequestHandlers handlers = HandlersOf(() => ViewAsync(lun), () => PoolDomain.OpenAsync(lun), () => lun);

    /// <param name="view">Reads the current state of the domain.</param>
    /// <param name="pool">Opens the domain; fails if only oVirt may be its SPM.</param>
    /// <param name="lun">Returns the LUN, even if it contains no readable domain.</param>
    /// <param name="events">The event log; null to open it on first use.</param>
    public static RequestHandlers HandlersOf(Func<Task<DomainView>> view, Func<Task<PoolDomain>> pool, Func<ILun> lun, EventView? events = null) => new RequestHandlers()
        .On(async (GetDomainRequest _) => await DomainDescription.DescribeAsync(await view()))
        .On((CheckDomainRequest _) => DomainCheck.RunAsync(lun()))
        .On(async (ListLeasesRequest _) => await new LeaseDirectory(await pool()).ListAsync())
        .On(async (ShowLeasesRequest _) => await HeldLeases.ReadAsync(await pool()))
        .On(async (ListVolumesRequest _) => await DescribeAsync(await view()))
        .On(async (GetVolumeRequest asked) => await DescribeAsync(await view(), asked.Volume))
        .On(async (ListSnapshotsRequest asked) => await SnapshotsAsync(await view(), asked))
        .On(async (CheckVolumeRequest asked) => await CheckAsync(await view(), asked.Volume))
        .On(async (ListGrantsRequest _) => await GrantList.ReadAsync(await pool()))
        .On(async (AuthorityRequest _) => await GrantList.ReadAuthorityAsync(await pool()))
        .On(async (JournalRequest _) => await JournalView.ReadAsync(await pool(), (await view()).Group))
        .On(async (EventsRequest asked) => asked.Choose(await (events ??= new EventView(new EventArea(await pool()))).ReadAsync()))
        .On(async (GuardRequest _) => DescribeGuard(await view()))
        .On(Task<DeviceViewReply> (DeviceViewRequest _) => throw Refusal.Unsupported("only a node reports its view of the LUNs."))
        .On(async (GarbageRequest _) => await FindGarbageAsync(await pool()));

    public static Task<CheckReport> CheckAsync(DomainView view, string reference) =>
        DiskCheck.RunAsync(view.Find(reference), view.Volumes, layer => FaultAsync(view, layer));

    static async Task<string?> FaultAsync(DomainView view, VolumeInfo layer)
    {
        var devices = view.Domain.Devices;
        devices.Require(view.Group, layer.Name);
        if (await view.CheckImageAsync(layer) is { } fault)
        {
            return fault;
        }
        foreach (var segment in devices.Table(view.Group, view.Group.Find(layer.Name)!).Segments.DistinctBy(segment => segment.Device))
        {
            await segment.Device.ReadAsync(segment.DeviceOffsetBytes, new byte[segment.Device.SectorSize]);
        }
        return null;
    }

    public Task<TReply> AskAsync<TReply>(IPoolRequest<TReply> request, IProgress<double>? progress = null, CancellationToken stop = default) => request.OnlyReads
        ? handlers.AnswerAsync(request, progress, stop)
        : throw new InvalidOperationException("a reader acquires no lease: changes to the pool go through an offline pool");

    public Task<DomainView> ViewAsync() => ViewAsync(lun);

    static async Task<DomainView> ViewAsync(ILun lun)
    {
        var domain = await StorageDomain.OpenAnyAsync(lun);
        return await DomainView.ReadAsync(domain, domain.Group);
    }

    /// <summary>Reads the volume group as it was at some moment during the call (R56).</summary>
    /// <param name="only">The one volume that the caller is interested in; null for all.</param>
    public static async Task<DomainView> ViewAsync(PoolDomain domain, string? only = null) =>
        await ViewAsync(domain, await domain.ReadMetadataAsync(), only);

    /// <summary>
    /// Like <see cref="ViewAsync(PoolDomain, string)"/>, but returns only metadata that has reached every copy, as required for serving
    /// volumes (R5).
    /// </summary>
    /// <remarks>
    /// A text that only one header points to may never have been committed. For example, header 1 of commit 46 hangs, a new SPM takes over
    /// from 45, and the header then lands. A host that served from 46 would use extents that the new SPM can allocate to another volume.
    /// Header 2 is written only while the lease is held (R2). An unreadable copy is ignored.
    /// </remarks>
    /// <exception cref="Refusal">
    /// The copies still disagree after the time limit: an SPM stopped in the middle of a commit, and the next SPM must resolve it.
    /// </exception>
    public static async Task<DomainView> SettledViewAsync(PoolDomain domain, TimeProvider clock, string? only = null)
    {
        var read = await domain.ReadMetadataAsync();
        // R56: the limit starts after the first read, which may take longer than that if the text is large.
        var started = clock.GetTimestamp();
        while (read.StaleCopy is { } stale)
        {
            if (clock.GetElapsedTime(started) >= SettlingLimit)
            {
                throw Refusal.Unavailable(
                    $"{domain.Lun.Path}: one copy of the metadata is {stale.State.Describe()}, while another has {read.Group?.Version}: " +
                    "a commit has not completed. The next SPM will complete it or roll it back; " +
                    "try again when there is an SPM ('spm status').");
            }
            await Task.Delay(SettlingPause, clock);
            read = read.SettledBy(await domain.ReadMetadataAsync());
        }
        return await ViewAsync(domain, read, only);
    }

    /// <inheritdoc cref="DomainView.AroundAsync"/>
    public static async Task<DomainView> AroundAsync(PoolDomain domain, IReadOnlyList<Guid> volumes) =>
        await DomainView.AroundAsync(domain, Checked(domain, await domain.ReadMetadataAsync()), volumes);

    static Task<DomainView> ViewAsync(PoolDomain domain, VolumeGroupRead read, string? only) =>
        only is null ? DomainView.UpdateAsync(domain, Checked(domain, read)) : DomainView.ReadAsync(domain, Checked(domain, read), only);

    static VolumeGroup Checked(PoolDomain domain, VolumeGroupRead read)
    {
        if (read.Group is not { } group)
        {
            throw Refusal.Damaged($"{domain.Lun.Path}: the volume group cannot be read: {read.Problem}");
        }
        if (group.Uuid != domain.Group.Uuid)
        {
            throw Refusal.Damaged($"{domain.Lun.Path}: the LUN holds volume group {group.Name} instead of {domain.Group.Name}. "
                + "Stop this node and run 'spm domain check --domain PATH'.");
        }
        if (domain.MovedSince(group) is { } moved)
        {
            // R23: this process would still access the special volumes at their old offsets.
            throw Refusal.Damaged($"{domain.Lun.Path}: {moved}. Stop this node and run 'spm domain check --domain PATH'.");
        }
        domain.Seen.Observe(group);
        return group;
    }

    public static async Task<IReadOnlyList<VolumeReply>> DescribeAsync(DomainView view)
    {
        var users = await UsersAsync(view.Domain, view.Volumes);
        return [.. view.Volumes.Select(volume => view.Describe(volume, users(volume)))];
    }

    public static async Task<VolumeReply> DescribeAsync(DomainView view, string reference)
    {
        var volume = view.Find(reference);
        return view.Describe(volume, (await UsersAsync(view.Domain, [volume]))(volume));
    }

    static async Task<SnapshotsReply> SnapshotsAsync(DomainView view, ListSnapshotsRequest asked)
    {
        var table = view.Domain is PoolDomain pool ? await ActivationMaps.ReadAllAsync(pool) : null;
        var list = SnapshotList.Describe(view.Find(asked.Volume), view.Volumes, volume =>
            volume.Tags.Slot is { } slot ? table?.UsersOf(slot).Where(user => user.Use == SlotUse.ReadWrite).Select(user => (int?)user.Host).FirstOrDefault() : null);
        var snapshots = new InternalSnapshots(volume => Formats.Qcow2.Qcow2SnapshotNames.ReadAsync(view.ImageOf(volume)
            ?? throw Refusal.Unavailable($"volume {volume.Name} is stored on a LUN that this host cannot see.")));
        return await snapshots.AddToAsync(list, asked, view.Find);
    }

    static GuardReply DescribeGuard(DomainView view) => DomainGuard.Describe(view.Domain, view.Group);

    static async Task<GarbageReply> FindGarbageAsync(PoolDomain domain) =>
        new([.. GarbageSurvey.Of(await GarbageFacts.ReadAsync(domain)).Select(garbage => garbage.Describe())]);

    public ValueTask DisposeAsync()
    {
        lun.Dispose();
        return ValueTask.CompletedTask;
    }

    /// <param name="volumes">The only volumes for which the result may be called.</param>
    public static async Task<Func<VolumeInfo, IReadOnlyList<ActiveHost>>> UsersAsync(StorageDomain domain, IEnumerable<VolumeInfo> volumes)
    {
        if (domain is not PoolDomain pool)
        {
            // R11: oVirt hosts write no activation maps, so any host in the domain may have any volume active.
            var hosts = (await HostWatch.HeldAsync(domain))
                .Select(holder => new ActiveHost(holder.Name, null, ActiveHost.Possible)).ToList();
            return _ => hosts;
        }
        var table = await ActivationMaps.ReadAllAsync(pool);
        var isAnyInUse = volumes.Any(volume => volume.Tags.Slot is { } slot && table.UsersOf(slot) is not []);
        var records = isAnyInUse ? await new HostRecordStore(pool).ReadAllAsync() : [];
        return volume => volume.Tags.Slot is not { } slot ? [] : [.. table.UsersOf(slot).Select(user =>
            new ActiveHost(records[user.Host - 1].Newest?.Name, user.Host, user.Use switch
            {
                SlotUse.ReadWrite => ActiveHost.Write,
                SlotUse.ReadOnly => ActiveHost.Read,
                SlotUse.Working => ActiveHost.Prepare,
                _ => ActiveHost.Unreadable,
            }))];
    }
}

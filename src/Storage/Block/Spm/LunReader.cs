using OvirtSpm.Coordination.Grants;
using OvirtSpm.Coordination.UserLeases;
using OvirtSpm.Storage.Block.Spm.Garbage;
using OvirtSpm.VolumeOps.Live;

namespace OvirtSpm.Storage.Block.Spm;

/// <summary>Answers what only reads, straight from the LUN: no lease, no write, whatever hosts are doing.</summary>
sealed class LunReader(ILun lun) : IStoragePool
{
    /// <summary>A commit takes milliseconds; one that takes longer is waited for by asking again.</summary>
    static readonly TimeSpan SettlingLimit = TimeSpan.FromSeconds(1), SettlingPause = TimeSpan.FromMilliseconds(10);

    readonly RequestHandlers handlers = HandlersOf(() => ViewAsync(lun), () => PoolDomain.OpenAsync(lun), () => lun);

    /// <param name="view">The domain as it is now.</param>
    /// <param name="pool">The same; refuses one that only oVirt may lead.</param>
    /// <param name="lun">Where it lies; can be had also when no domain can be read there.</param>
    /// <param name="events">The pool's history; null to open it in the pool.</param>
    public static RequestHandlers HandlersOf(Func<Task<DomainView>> view, Func<Task<PoolDomain>> pool, Func<ILun> lun, EventView? events = null) => new RequestHandlers()
        .On(async (GetDomainRequest _) => await DomainDescription.DescribeAsync(await view()))
        .On((CheckDomainRequest _) => DomainCheck.RunAsync(lun()))
        .On(async (ListLeasesRequest _) => await new LeaseDirectory(await pool()).ListAsync())
        .On(async (ShowLeasesRequest _) => await HeldLeases.ReadAsync(await pool()))
        .On(async (ListVolumesRequest _) => await DescribeAsync(await view()))
        .On(async (GetVolumeRequest asked) => await DescribeAsync(await view(), asked.Volume))
        .On(async (ListSnapshotsRequest asked) => await SnapshotsAsync(await view(), asked.Volume))
        .On(async (CheckVolumeRequest asked) => await CheckAsync(await view(), asked.Volume))
        .On(async (ListGrantsRequest _) => await GrantList.ReadAsync(await pool()))
        .On(async (AuthorityRequest _) => await GrantList.ReadAuthorityAsync(await pool()))
        .On(async (JournalRequest _) => await JournalView.ReadAsync(await pool(), (await view()).Group))
        .On(async (EventsRequest asked) => asked.Choose(await (events ??= new EventView(new EventArea(await pool()))).ReadAsync()))
        .On(async (GuardRequest _) => DescribeGuard(await view()))
        .On(Task<DeviceViewReply> (DeviceViewRequest _) => throw Refusal.Unsupported("only a node reports its view of the LUNs."))
        .On(async (GarbageRequest _) => await FindGarbageAsync(await pool()));

    static Task<CheckReport> CheckAsync(DomainView view, string reference) => DiskCheck.RunAsync(view.Find(reference), view.Volumes, async layer =>
    {
        var devices = view.Domain.Devices;
        devices.Require(view.Group, layer.Name);
        if (await view.HeaderFaultAsync(layer) is { } fault)
        {
            return fault;
        }
        foreach (var segment in devices.Table(view.Group, view.Group.Find(layer.Name)!).Segments.DistinctBy(segment => segment.Device))
        {
            await segment.Device.ReadAsync(segment.DeviceOffsetBytes, new byte[segment.Device.SectorSize]);
        }
        return null;
    });

    public Task<TReply> AskAsync<TReply>(IPoolRequest<TReply> request, IProgress<double>? progress = null, CancellationToken stop = default) => request.OnlyReads
        ? handlers.AnswerAsync(request, progress, stop)
        : throw new InvalidOperationException("a reader acquires no lease: changes to the pool go through an offline pool");

    public Task<DomainView> ViewAsync() => ViewAsync(lun);

    static async Task<DomainView> ViewAsync(ILun lun)
    {
        var domain = await StorageDomain.OpenAnyAsync(lun);
        return await DomainView.ReadAsync(domain, domain.Group);
    }

    /// <summary>The group as it is now; a writer at work is waited out by reading again.</summary>
    /// <param name="only">The one volume that the caller is interested in; null for all.</param>
    public static async Task<DomainView> ViewAsync(PoolDomain domain, string? only = null) =>
        await ViewAsync(domain, await domain.ReadMetadataAsync(), only);

    /// <summary>As <see cref="ViewAsync(PoolDomain, string)"/>, but only what every copy names: for serving volumes.</summary>
    /// <remarks><code>
    /// former SPM                      SPM of now                      this host
    /// commit 46: header 1 hangs
    ///                                 takes over from 45
    /// header 1 (46) lands late
    ///                                                                 reads 46 and serves by it
    ///                                 header 2, above 46
    ///                                 gives 46's extents to another
    /// </code>What one header names may never have been committed; header 2 is written only while the lease holds (R2). A copy that cannot be
    /// read at all is left out: the other one has to do then.</remarks>
    /// <exception cref="Refusal">The copies go on naming different texts: an SPM ended in the middle of a commit, and another one settles it.</exception>
    public static async Task<DomainView> SettledViewAsync(PoolDomain domain, TimeProvider clock, string? only = null)
    {
        VolumeGroupRead? before = null;
        for (var started = clock.GetTimestamp(); ;)
        {
            var read = await domain.ReadMetadataAsync();
            if (read.Copies.FirstOrDefault(copy => copy.State is CopyState.Stale) is not { } stale)
            {
                return await ViewAsync(domain, read, only);
            }
            if (before?.Group is { } known && read.Group is { } now && known.Epoch == now.Epoch && known.Seqno < now.Seqno)
            {
                // A busy SPM is hardly ever met between two commits. But it begins one only when the one before is on every copy.
                return await ViewAsync(domain, before, only);
            }
            before = read;
            if (clock.GetElapsedTime(started) >= SettlingLimit)
            {
                throw Refusal.Unavailable(
                    $"{domain.Lun.Path}: one copy of the metadata is {stale.State.Describe()}, while another has {read.Group?.Version}: " +
                    "a commit has not completed. The next SPM will complete it or roll it back; " +
                    "try again when there is an SPM ('spm status').");
            }
            await Task.Delay(SettlingPause, clock);
        }
    }

    /// <inheritdoc cref="DomainView.AroundAsync"/>
    public static async Task<DomainView> AroundAsync(PoolDomain domain, IReadOnlyList<Guid> volumes) =>
        await DomainView.AroundAsync(domain, Checked(domain, await domain.ReadMetadataAsync()), volumes);

    static Task<DomainView> ViewAsync(PoolDomain domain, VolumeGroupRead read, string? only) =>
        DomainView.ReadAsync(domain, Checked(domain, read), only);

    static VolumeGroup Checked(PoolDomain domain, VolumeGroupRead read)
    {
        if (read.Group is not { } group)
        {
            throw Refusal.Damaged($"{domain.Lun.Path}: the volume group cannot be read: {read.Problem}");
        }
        if (group.Uuid != domain.Group.Uuid)
        {
            throw Refusal.Damaged($"{domain.Lun.Path}: the LUN holds volume group {group.Name} instead of {domain.Group.Name}. Stop this node and run 'spm domain check --lun'.");
        }
        if (domain.MovedSince(group) is { } moved)
        {
            // R23: the windows of this process point to where the special volumes were.
            throw Refusal.Damaged($"{domain.Lun.Path}: {moved}. Stop this node and run 'spm domain check --lun'.");
        }
        domain.Seen.Saw(group);
        return group;
    }

    public static async Task<IReadOnlyList<VolumeReply>> DescribeAsync(DomainView view)
    {
        var users = await UsersAsync(view.Domain);
        return [.. view.Volumes.Select(volume => view.Describe(volume, users(volume)))];
    }

    public static async Task<VolumeReply> DescribeAsync(DomainView view, string reference)
    {
        var volume = view.Find(reference);
        return view.Describe(volume, (await UsersAsync(view.Domain))(volume));
    }

    static async Task<SnapshotsReply> SnapshotsAsync(DomainView view, string reference)
    {
        var table = view.Domain is PoolDomain pool ? await ActivationMaps.ReadAllAsync(pool) : null;
        return SnapshotList.Describe(view.Find(reference), view.Volumes, volume =>
            volume.Tags.Slot is { } slot ? table?.UsersOf(slot).Where(user => user.Use == SlotUse.ReadWrite).Select(user => (int?)user.Host).FirstOrDefault() : null);
    }

    static GuardReply DescribeGuard(DomainView view) => DomainGuard.Describe(view.Domain, view.Group);

    static async Task<GarbageReply> FindGarbageAsync(PoolDomain domain) =>
        new([.. GarbageSurvey.Of(await GarbageFacts.ReadAsync(domain)).Select(garbage => garbage.Describe())]);

    public ValueTask DisposeAsync()
    {
        lun.Dispose();
        return ValueTask.CompletedTask;
    }

    public static async Task<Func<VolumeInfo, IReadOnlyList<string>>> UsersAsync(StorageDomain domain)
    {
        if (domain is not PoolDomain pool)
        {
            // R11: oVirt's hosts write no maps, so each that is in the domain may have any volume active.
            var hosts = (await HostWatch.HeldAsync(domain)).Select(holder => $"{holder.Name}, possibly").ToList();
            return _ => hosts;
        }
        var table = await ActivationMaps.ReadAllAsync(pool);
        var records = await new HostRecordStore(pool).ReadAllAsync();
        return volume => volume.Tags.Slot is not { } slot ? [] : [.. table.UsersOf(slot).Select(user =>
        {
            var name = records[user.Host - 1].Newest is { } record ? $"{record.Name} (host id {user.Host})" : $"host id {user.Host}";
            return user.Use switch
            {
                SlotUse.ReadWrite => name,
                SlotUse.ReadOnly => name + ", read-only",
                SlotUse.Working => name + ", being prepared",
                _ => name + ", activation map unreadable: counts as in use",
            };
        })];
    }
}
